import type { ChaosTimeline, PartitionSample, PartitionTimeline } from '../../../controls/chaos-timeline.ts'
import { clockTime, count, counted } from '../format.ts'
import { type Column, Table } from './table.tsx'

/** The label for each state that a replica can have in the chart. The keys are the CSS classes of the states. */
const ROLES = { leader: 'Leader', synced: 'In the ISR', behind: 'Out of the ISR', down: 'Broker down' } as const
type Role = keyof typeof ROLES

/** The possible distances between the marks of the time axis, in seconds. */
const STEPS = [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600, 21_600, 86_400]
const LINE_STYLES = 5
const MAX_MARKS = 7
/** A time of day needs more room than a number of seconds. */
const MAX_CLOCK_MARKS = 4

/** Without `down`, a replica is down if it has no log end. With it, a missing log end is only unknown. */
export type ChartSample = PartitionSample & { readonly down?: readonly number[] }
type Timeline = Omit<PartitionTimeline, 'samples'> & { readonly samples: readonly ChartSample[] }

/** The time that a chart covers. With `startMs`, at which its times begin, the chart shows the time of day. */
type Period = Pick<ChaosTimeline, 'durationMs' | 'failures'> & { readonly startMs?: number }

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

const timeIn = ({ startMs }: Period, atMs: number): string =>
  startMs === undefined ? seconds(atMs) : clockTime(startMs + atMs)

/** Returns the marks of the time axis, at round times. */
function marksOf({ durationMs, startMs }: Period): { atMs: number; text: string }[] {
  const most = startMs === undefined ? MAX_MARKS : MAX_CLOCK_MARKS
  const stepMs = 1000 * (STEPS.find((one) => durationMs / 1000 / one < most) ?? STEPS.at(-1)!)
  const firstMs = startMs === undefined ? 0 : Math.ceil(startMs / stepMs) * stepMs - startMs
  const lastMs = (startMs === undefined ? 0.95 : 0.8) * durationMs
  return Array.from({ length: Math.floor((lastMs - firstMs) / stepMs) + 1 }, (_, index) => {
    const atMs = firstMs + index * stepMs
    return { atMs, text: startMs === undefined ? `${atMs / 1000} s` : clockTime(startMs + atMs) }
  })
}

export const TimelineLegend = ({ ofChaos }: { ofChaos?: boolean }) => (
  <ul class="timeline-legend" aria-label="Legend">
    <li class="log-end">Log end, in the colour of its broker</li>
    <li class="watermark">High watermark</li>
    {ofChaos && <li class="lost">Lost records</li>}
    {ofChaos && <li class="failure">Failure</li>}
    {Object.entries(ROLES).map(([role, name]) => (
      <li key={role} class={role}>
        {name}
      </li>
    ))}
  </ul>
)

/** Returns the CSS classes of a replica's log end. */
const lineOf = (place: number): string => `replica-line line-${place % LINE_STYLES}`

function roleIn({ leader, isr, logEnds, down }: ChartSample, replica: number, place: number): Role {
  if (down?.includes(replica) ?? logEnds[place] === null) return 'down'
  if (leader === replica) return 'leader'
  return isr.includes(replica) ? 'synced' : 'behind'
}

/** Returns the samples at which the result of `stateOf` changes. */
const changesOf = (samples: readonly ChartSample[], stateOf: (sample: ChartSample) => string) =>
  samples.filter((sample, index) => index === 0 || stateOf(sample) !== stateOf(samples[index - 1]!))

/** Plots the offsets of one partition. Below the plot, each replica has a bar that shows its state over time. */
export function PartitionChart({ period, timeline }: { period: Period; timeline: Timeline }) {
  const { topic, partition, replicas, samples, lost } = timeline
  const name = `${topic}-${partition}`
  const offsets = samples.flatMap(({ logEnds, highWatermark }) =>
    [...logEnds, highWatermark].filter((one) => one !== null),
  )
  const low = offsets.length === 0 ? 0 : Math.min(...offsets)
  const high = Math.max(low + 1, ...offsets, ...lost.map(({ last }) => last + 1))
  const x = (atMs: number) => (100 * atMs) / Math.max(period.durationMs, 1)
  const y = (offset: number) => 97 - (82 * (offset - low)) / (high - low)
  const span = (fromMs: number, toMs: number | null | undefined) => ({
    left: `${x(fromMs)}%`,
    width: `${x((toMs ?? period.durationMs) - fromMs)}%`,
  })
  /**
   * Returns an SVG path that connects the offsets of the samples in steps, since a slope would show an offset that
   * moves before the ISR has changed. The path has a gap wherever `offsetOf` returns no offset for a sample.
   */
  const path = (offsetOf: (sample: PartitionSample) => number | null | undefined) =>
    samples
      .map((sample, index) => {
        const offset = offsetOf(sample)
        const isJoined = index > 0 && offsetOf(samples[index - 1]!) != null
        if (offset == null) return ''
        const [left, top] = [x(sample.atMs).toFixed(2), y(offset).toFixed(2)]
        return isJoined ? `H${left}V${top}` : `M${left} ${top}`
      })
      .join('') + (samples.length > 0 && offsetOf(samples.at(-1)!) != null ? `H${x(period.durationMs)}` : '')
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
          {period.failures.map(({ atMs, endMs, text }, index) => (
            <div key={atMs} class="failure" style={span(atMs, endMs)} title={text}>
              {index + 1}
            </div>
          ))}
          <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
            {replicas.map((replica, place) => (
              <path key={replica} class={lineOf(place)} d={path(({ logEnds }) => logEnds[place])} />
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
            <span key="name" class={lineOf(place)}>
              Broker {replica}
            </span>,
            <div key="roles" class="roles">
              {changes.map((sample, index) => {
                const role = roleIn(sample, replica, place)
                const title = `${ROLES[role]} from ${timeIn(period, sample.atMs)}`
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
          {marksOf(period).map(({ atMs, text }) => (
            <span key={text} style={{ left: `${x(atMs)}%` }}>
              {text}
            </span>
          ))}
        </div>
      </div>
      <ul>
        {lost.map((range) => (
          <li key={`${range.atMs} ${range.first}`}>{describeLoss(range)}</li>
        ))}
      </ul>
      <Changes name={name} period={period} timeline={timeline} />
    </article>
  )
}

function describeLoss({ atMs, first, last, clientId }: PartitionTimeline['lost'][number]): string {
  const offsets = first === last ? `offset ${count(first)}` : `offsets ${count(first)} to ${count(last)}`
  return `At ${seconds(atMs)}, client ${clientId} lost ${offsets}.`
}

/** Lists each change of the leader, the ISR or the running brokers, with the offsets at that time. */
function Changes({ name, period, timeline }: { name: string; period: Period; timeline: Timeline }) {
  const { samples, replicas } = timeline
  const columns: readonly Column<ChartSample>[] = [
    { name: 'At', style: 'number', cell: ({ atMs }) => timeIn(period, atMs) },
    { name: 'Leader', cell: ({ leader }) => leader ?? 'none' },
    { name: 'ISR', cell: ({ isr }) => isr.join(', ') },
    ...replicas.map((replica, place) => ({
      name: `Log end on ${replica}`,
      style: 'number minor',
      cell: (sample: ChartSample) =>
        roleIn(sample, replica, place) === 'down' ? 'down' : count(sample.logEnds[place] ?? null),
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
