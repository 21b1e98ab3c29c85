import type { ChaosTimeline, PartitionSample, PartitionTimeline } from '../../../instruments/chaos-timeline.ts'
import { count, counted } from '../format.ts'
import { type Column, Table } from './table.tsx'

/** The label for each state that a replica can have in the chart. The keys are the CSS classes of the states. */
const ROLES = { leader: 'Leader', synced: 'In the ISR', behind: 'Out of the ISR', down: 'Broker down' } as const
type Role = keyof typeof ROLES

/** The possible distances between the marks of the time axis, in seconds. */
const STEPS = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600, 21_600, 86_400]
const MAX_MARKS = 7

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

export const TimelineLegend = () => (
  <ul class="timeline-legend" aria-label="Legend">
    <li class="log-end">Log end of each replica</li>
    <li class="watermark">High watermark</li>
    <li class="lost">Lost records</li>
    <li class="failure">Failure</li>
    {Object.entries(ROLES).map(([role, name]) => (
      <li key={role} class={role}>
        {name}
      </li>
    ))}
  </ul>
)

function roleIn({ leader, isr, logEnds }: PartitionSample, replica: number, place: number): Role {
  if (logEnds[place] === null) return 'down'
  if (leader === replica) return 'leader'
  return isr.includes(replica) ? 'synced' : 'behind'
}

/** Returns the samples at which the result of `stateOf` changes. */
const changesOf = (samples: readonly PartitionSample[], stateOf: (sample: PartitionSample) => string) =>
  samples.filter((sample, index) => index === 0 || stateOf(sample) !== stateOf(samples[index - 1]!))

/**
 * Plots the offsets of one partition during a chaos run, which is a test that injects faults into a cluster. Below the
 * plot, each replica has a bar that shows its state over time.
 */
export function PartitionChart({ run, timeline }: { run: ChaosTimeline; timeline: PartitionTimeline }) {
  const { topic, partition, replicas, samples, lost } = timeline
  const name = `${topic}-${partition}`
  const offsets = samples.flatMap(({ logEnds, highWatermark }) =>
    [...logEnds, highWatermark].filter((one) => one !== null),
  )
  const low = offsets.length === 0 ? 0 : Math.min(...offsets)
  const high = Math.max(low + 1, ...offsets, ...lost.map(({ last }) => last + 1))
  const x = (atMs: number) => (100 * atMs) / Math.max(run.durationMs, 1)
  const y = (offset: number) => 97 - (82 * (offset - low)) / (high - low)
  const span = (fromMs: number, toMs: number | null | undefined) => ({
    left: `${x(fromMs)}%`,
    width: `${x((toMs ?? run.durationMs) - fromMs)}%`,
  })
  /**
   * Returns an SVG path that connects the offsets of the samples. The path has a gap wherever `offsetOf` returns no
   * offset for a sample.
   */
  const path = (offsetOf: (sample: PartitionSample) => number | null | undefined) =>
    samples
      .map((sample, index) => {
        const offset = offsetOf(sample)
        const isJoined = index > 0 && offsetOf(samples[index - 1]!) != null
        return offset == null ? '' : `${isJoined ? 'L' : 'M'}${x(sample.atMs).toFixed(2)} ${y(offset).toFixed(2)}`
      })
      .join('')
  const step = STEPS.find((one) => run.durationMs / 1000 / one < MAX_MARKS) ?? STEPS.at(-1)!
  const marks = Array.from(
    { length: Math.floor((0.95 * run.durationMs) / 1000 / step) + 1 },
    (_, index) => index * step,
  )
  const lostCount = lost.reduce((sum, { first, last }) => sum + last - first + 1, 0)
  return (
    <article class="partition-chart" aria-label={name}>
      <h3>
        {name} {lostCount > 0 && <span class="tag bad">{counted(lostCount, 'record')} lost</span>}
      </h3>
      <div class="chart" role="img" aria-label={`The time line of ${name}. The table below it has the same changes.`}>
        <div class="scale">
          <span>{count(high)}</span>
          <span>{count(low)}</span>
        </div>
        <div class="offsets">
          {run.failures.map(({ atMs, endMs, text }, index) => (
            <div key={atMs} class="failure" style={span(atMs, endMs)} title={text}>
              {index + 1}
            </div>
          ))}
          <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
            {replicas.map((replica, place) => (
              <path key={replica} class="log-end" d={path(({ logEnds }) => logEnds[place])} />
            ))}
            <path class="watermark" d={path(({ highWatermark }) => highWatermark)} />
          </svg>
          {lost.map((range) => (
            <div
              key={`${range.atMs} ${range.first}`}
              class="lost"
              style={{
                left: `${x(range.atMs)}%`,
                top: `${y(range.last + 1)}%`,
                height: `${y(range.first) - y(range.last + 1)}%`,
              }}
              title={describeLoss(range)}
            />
          ))}
        </div>
        {replicas.map((replica, place) => {
          const changes = changesOf(samples, (sample) => roleIn(sample, replica, place))
          return [
            <span key="name">Broker {replica}</span>,
            <div key="roles" class="roles">
              {changes.map((sample, index) => {
                const role = roleIn(sample, replica, place)
                const title = `${ROLES[role]} from ${seconds(sample.atMs)}`
                return (
                  <div
                    key={sample.atMs}
                    class={role}
                    style={span(sample.atMs, changes[index + 1]?.atMs)}
                    title={title}
                  />
                )
              })}
            </div>,
          ]
        })}
        <div class="axis">
          {marks.map((mark) => (
            <span key={mark} style={{ left: `${x(mark * 1000)}%` }}>
              {mark} s
            </span>
          ))}
        </div>
      </div>
      <ul>
        {lost.map((range) => (
          <li key={`${range.atMs} ${range.first}`}>{describeLoss(range)}</li>
        ))}
      </ul>
      <Changes name={name} timeline={timeline} />
    </article>
  )
}

function describeLoss({ atMs, first, last, clientId }: PartitionTimeline['lost'][number]): string {
  const offsets = first === last ? `offset ${count(first)}` : `offsets ${count(first)} to ${count(last)}`
  return `At ${seconds(atMs)}, client ${clientId} lost ${offsets}.`
}

/** Lists each change of the leader, the ISR or the running brokers, with the offsets at that time. */
function Changes({ name, timeline: { samples, replicas } }: { name: string; timeline: PartitionTimeline }) {
  const columns: readonly Column<PartitionSample>[] = [
    { name: 'At', style: 'number', cell: ({ atMs }) => seconds(atMs) },
    { name: 'Leader', cell: ({ leader }) => leader ?? 'none' },
    { name: 'ISR', cell: ({ isr }) => isr.join(', ') },
    ...replicas.map((replica, place) => ({
      name: `Log end on ${replica}`,
      style: 'number minor',
      cell: ({ logEnds }: PartitionSample) => (logEnds[place] === null ? 'down' : count(logEnds[place]!)),
    })),
    { name: 'High watermark', style: 'number', cell: ({ highWatermark }) => count(highWatermark) },
  ]
  const rows = changesOf(samples, (sample) => replicas.map((replica, place) => roleIn(sample, replica, place)).join())
  return (
    <details>
      <summary>Changes of leader and ISR</summary>
      <Table label={`Changes of ${name}`} columns={columns} rows={rows} keyOf={({ atMs }) => atMs} />
    </details>
  )
}
