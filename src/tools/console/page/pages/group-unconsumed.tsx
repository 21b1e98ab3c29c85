import { useMemo, useState } from 'preact/hooks'
import type { Group, Topic } from '../../answers.ts'
import { change, go, useAddress } from '../address.ts'
import { topicPath, useLoad } from '../api.ts'
import { clockTime, ranges } from '../format.ts'
import { Select } from '../parts/fields.tsx'
import { Empty, Notice, Show } from '../parts/layout.tsx'
import { Table } from '../parts/table.tsx'
import { columnsWith, recordLink } from '../records/columns.tsx'
import { Gaps, summary } from '../records/outcome.tsx'
import { RecordDrawer } from '../records/record.tsx'
import { placeOf, useSearch } from '../records/search.ts'

/** Lists the records of one topic from a group's commits on. At first it is a topic with lag. */
export function Unconsumed({ group }: { group: Group }) {
  const { partitions, uncommittedTopics } = group
  const [first] = useState(uncommittedTopics[0] ?? partitions.find(({ lag }) => lag)?.topic)
  const { topic = first ?? partitions[0]?.topic } = useAddress().query
  const loaded = useLoad<Topic>(topic === undefined ? null : topicPath(topic))
  if (topic === undefined) return <Empty>The group has no offsets and no assignment.</Empty>
  const topics = [...new Set([...partitions.map((one) => one.topic), topic])]
  return (
    <>
      <div class="toolbar">
        <Select
          key={topic}
          label="Topic"
          name="topic"
          options={topics}
          initial={topic}
          onChange={(topic) => change({ topic })}
        />
      </div>
      <Show loaded={loaded}>{(found) => <List key={found.id} group={group} topic={found} />}</Show>
    </>
  )
}

function List({ group, topic }: { group: Group; topic: Topic }) {
  const { name, partitions } = topic
  const { record: place } = useAddress().query
  const [round, setRound] = useState(0)
  const again = () => setRound(round + 1)
  // The list stays as it is while the group goes on, until the user asks again.
  const { commits, atMs } = useMemo(() => {
    const own = group.partitions.filter(({ topic, committed }) => topic === name && committed !== null)
    const places = own.map(
      ({ partition, committed, end }) => [partition, Math.min(committed!, end ?? committed!)] as const,
    )
    return { commits: new Map(places), atMs: Date.now() }
  }, [round])
  const after = Array.from(commits, (commit) => commit.join(':')).join() || undefined
  const { progress, state: topicState, more } = useSearch(topic, { from: 'oldest', after, headers: [] }, false, round)
  const { records, state, error, leftOut } = progress
  const uncommitted = partitions.flatMap(({ partition }) => (commits.has(partition) ? [] : partition))
  const hasUncommitted = records.some(({ partition }) => uncommitted.includes(partition))
  return (
    <>
      {error && !error.isOutage && <Notice tone="bad">{error.message}</Notice>}
      {hasUncommitted && (
        <Notice>
          The group has no commit in {uncommitted.length === 1 ? 'partition' : 'partitions'} {ranges(uncommitted)}, so
          all records there are listed. A consumer with auto.offset.reset=latest does not get those from before its
          start.
        </Notice>
      )}
      <Gaps {...progress} />
      <div class="results">
        <span role="status">
          {summary(progress, false)}
          {state !== 'searching' && `, after the commits of ${clockTime(atMs)}`}
        </span>
        <button type="button" class="quiet last" onClick={again}>
          Refresh
        </button>
      </div>
      <div class="records">
        <Table
          label="Unconsumed records"
          first={Number.POSITIVE_INFINITY}
          rows={records}
          keyOf={placeOf}
          columns={columnsWith([])}
          onRowClick={(record) => go(recordLink(record))}
          empty={state === 'done' && leftOut.length === 0 && `The group has consumed all records of ${name}.`}
        />
      </div>
      {state === 'paused' && (
        <p class="more">
          <button type="button" onClick={more}>
            Show more
          </button>
        </p>
      )}
      {group.type === 'share' && <p class="muted">A share group may have acknowledged some of these out of order.</p>}
      {place !== undefined && (
        <RecordDrawer topic={topic} place={place} state={topicState} places={records.map(placeOf)} onWritten={again} />
      )}
    </>
  )
}
