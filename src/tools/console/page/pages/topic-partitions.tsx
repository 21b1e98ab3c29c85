import type { Topic } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { topicLink } from '../address.ts'
import { call, topicPath } from '../api.ts'
import { count, nodesText } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Input, numberOf, type Values } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { NodeButtons } from '../parts/node-buttons.tsx'
import { Plot, usePast } from '../parts/plot.tsx'
import { sizeColumns } from '../parts/sizes.ts'
import { lacksController, useWatched } from '../parts/state-line.tsx'
import { HealthStatus, healthRank } from '../parts/status.tsx'
import { numbers, Table } from '../parts/table.tsx'
import { TopicTimeline } from './topic-timeline.tsx'

type Partition = Topic['partitions'][number]

export const leaderBytes = ({ leader, replicas }: Partition): number | null =>
  replicas.find(({ nodeId }) => nodeId === leader)?.bytes ?? null

/** Returns the number of offsets in the longest replica of a partition. */
const lengthOf = ({ logStart, highWatermark, replicas }: Partition): number =>
  logStart === null ? 0 : Math.max(highWatermark ?? 0, ...replicas.map(({ logEnd }) => logEnd ?? 0)) - logStart

export function Partitions({ topic, atMs, isCurrent }: { topic: Topic; atMs: number | undefined; isCurrent: boolean }) {
  const { name, partitions, isInternal } = topic
  const grow = async (values: Values) => {
    await call('POST', topicPath(name, '/partitions'), {
      count: numberOf(values.count),
      topicId: topic.id,
      was: partitions.length,
    })
    return `Topic ${name} has ${values.count} partitions.`
  }
  const written = isCurrent ? sum(partitions.map(({ highWatermark }) => highWatermark)) : null
  const past = usePast({ topic: name })('written')
  const longest = partitions.reduce((most, partition) => Math.max(most, lengthOf(partition)), 1)
  return (
    <>
      <div class="toolbar">
        <div class="actions last">
          {!isInternal && (
            <Action label="Add partitions" title={`Add partitions to ${name}`} run={grow}>
              <p>Keys will go to other partitions than before. Partitions cannot be removed again.</p>
              <Input label="New number of partitions" name="count" type="number" min={partitions.length + 1} required />
            </Action>
          )}
        </div>
      </div>
      <FailingWrites {...topic} />
      <Table<Partition>
        label="Partitions"
        rows={partitions.toSorted((one, other) => healthRank(one.health) - healthRank(other.health))}
        keyOf={({ partition }) => partition}
        columns={[
          {
            ...numbers('Partition', ({ partition }) => partition),
            cell: ({ partition }) => <a href={topicLink(name, { partition })}>{partition}</a>,
          },
          { name: 'State', style: 'minor', cell: ({ health }) => <HealthStatus health={health} /> },
          {
            name: 'ISR',
            cell: ({ replicas, deadInIsr }) =>
              replicas
                .flatMap(({ nodeId, isInSync }) =>
                  deadInIsr.includes(nodeId) ? `${nodeId} (down)` : isInSync ? `${nodeId}` : [],
                )
                .join(', '),
          },
          {
            name: 'Replicas and their log ends',
            style: 'fill picture',
            cell: (partition) => <Replicas {...partition} longest={longest} />,
          },
          numbers('Log start', ({ logStart }) => logStart, { style: 'minor' }),
          numbers('High watermark', ({ highWatermark }) => highWatermark, { style: 'minor' }),
          ...sizeColumns(partitions, leaderBytes),
        ]}
      />
      <p class="note">
        A bar reaches from the log start to the log end of a replica, and all bars have the same scale. The line is the
        high watermark.
      </p>
      <NodeButtons />
      {atMs !== undefined && <TopicTimeline topic={topic} atMs={atMs} />}
      <div class="plots">
        <Plot
          id={`written ${name}`}
          label="Offsets written per second"
          atMs={atMs}
          value={written}
          past={past}
          missing="Some partitions do not answer."
          isRate
        />
      </div>
    </>
  )
}

/** Says what becomes of writes with acks=all. A dead broker leaves the ISR only by the decision of a controller. */
function FailingWrites({ partitions, minIsr }: Topic) {
  const isFrozen = lacksController(useWatched().state.data)
  const waits = ({ leader, deadInIsr, replicas }: Partition) =>
    leader !== null &&
    deadInIsr.length > 0 &&
    deadInIsr.length + replicas.filter(({ isInSync }) => isInSync).length >= Math.min(minIsr ?? 1, replicas.length)
  const waiting = partitions.filter(waits)
  const dead = [...new Set(waiting.flatMap(({ deadInIsr }) => deadInIsr))].sort((one, other) => one - other)
  return (
    <>
      {waiting.length > 0 && (
        <Notice tone="bad">
          {isFrozen
            ? `Without an active controller, ${nodesText(dead)} cannot leave the ISR. So writes with acks=all time out. They may be stored all the same, and be delivered later.`
            : `Writes with acks=all wait until the controller removes ${nodesText(dead)} from the ISR.`}
        </Notice>
      )}
      {partitions.some((one) => one.health === 'under-min-isr' && !waits(one)) && (
        <Notice tone="bad">
          With fewer than min.insync.replicas={minIsr} replicas in sync, the high watermark stays, and writes with
          acks=all fail with NOT_ENOUGH_REPLICAS.
        </Notice>
      )}
    </>
  )
}

function Replicas({ leader, replicas, deadInIsr, logStart, highWatermark, longest }: Partition & { longest: number }) {
  const share = (offset: number) => `${(100 * Math.max(0, offset - (logStart ?? offset))) / longest}%`
  return (
    <ul class="replicas">
      {replicas.map(({ nodeId, isInSync, logEnd }) => {
        const role = nodeId === leader ? 'leader' : isInSync || deadInIsr.includes(nodeId) ? 'follower' : 'out of sync'
        return (
          <li key={nodeId} class={role.replaceAll(' ', '-')}>
            <span>
              {nodeId} <small>{role}</small>
            </span>
            <span class="track" aria-hidden="true">
              {logEnd !== null && <span class="bar" style={{ width: share(logEnd) }} />}
              {highWatermark !== null && <span class="mark" style={{ left: share(highWatermark) }} />}
            </span>
            <span>{logEnd === null ? <small>no answer</small> : count(logEnd)}</span>
          </li>
        )
      })}
    </ul>
  )
}
