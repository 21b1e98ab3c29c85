import { useState } from 'preact/hooks'
import type { Group, GroupEvents, NextRecords } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { change, clientLink, go, link, topicLink, useAddress, withQuery } from '../address.ts'
import { call, fresh, useAbout, useLoad } from '../api.ts'
import { count, duration, ranges, time } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Empty, Facts, Heading, Section, Show, Unchecked, useTabs } from '../parts/layout.tsx'
import { Plot, usePast } from '../parts/plot.tsx'
import { GroupStatus, named } from '../parts/status.tsx'
import { numbers, Table } from '../parts/table.tsx'
import { rebalanceLines } from '../rebalances.ts'
import { ResetOffsets } from './group-reset.tsx'
import { SkipRecord } from './group-skip.tsx'
import { OtherTopic, usePartitionsWith } from './group-topics.tsx'
import { BlockingTransactions } from './group-transactions.tsx'
import { Unconsumed } from './group-unconsumed.tsx'

const SHOWN_EVENTS = 50

/**
 * The minimum interval between requests for the age of a group's unread records. These requests are expensive: they
 * need one fetch per partition.
 */
const LEAST_AGES_MS = 5000

export function GroupPage() {
  const { id = '', skip } = useAddress().query
  const path = withQuery('group', { id })
  const loaded = useLoad<Group>(path)
  const events = useLoad<GroupEvents>(withQuery('group/events', { id }))
  const hasLag = loaded.data?.partitions.some(({ lag }) => lag)
  const next = fresh(
    useLoad<NextRecords>(hasLag ? withQuery('group/next-records', { id }) : null, { leastMs: LEAST_AGES_MS }),
  )
  const past = usePast({ group: id })
  const [tab, tabs] = useTabs(['State', 'Unconsumed'], { topic: undefined, sort: undefined })
  const remove = async () => {
    await call('DELETE', withQuery('group', { id, commits: loaded.data!.commits }))
    go(link('groups'))
    return `Group ${id} is deleted.`
  }
  return (
    <>
      <Heading title={named(id)} parent={['Groups', link('groups')]}>
        {loaded.data && (
          <>
            <ResetOffsets group={loaded.data} />
            <Action
              label="Delete"
              title={`Delete ${id}`}
              confirm="Delete the group"
              style="danger"
              isDestructive
              run={remove}
            >
              <p>Deletes the committed offsets. Its consumers then begin where their auto.offset.reset says.</p>
            </Action>
          </>
        )}
      </Heading>
      <Show loaded={loaded}>
        {(group) => {
          const { state, type, assignor, members, partitions, lag, isLagMissing } = group
          const isCurrent = fresh(loaded) !== undefined
          const read = isCurrent ? sum(partitions.map(({ committed }) => committed ?? 0)) : null
          const facts = { State: <GroupStatus state={state} />, Type: type, Members: count(members.length) }
          // The plots of a share group start out empty, because the brokers keep no offset history for share groups.
          const pastOf: typeof past = (field) => (type === 'share' ? [] : past(field))
          const missing = isCurrent ? whyNoLag(group) : 'The group does not answer.'
          return (
            <>
              <Facts
                facts={{
                  ...facts,
                  ...(assignor && { Assignor: assignor }),
                  'Lag in time': isCurrent ? lagInTime(group, next) : '–',
                }}
              />
              <BlockingTransactions {...group} />
              {tabs}
              {tab === 'Unconsumed' ? (
                <Unconsumed group={group} />
              ) : (
                <>
                  <div class="plots">
                    <Plot
                      id={`lag ${id}`}
                      label="Lag"
                      atMs={loaded.atMs}
                      value={isCurrent ? lag : null}
                      past={isLagMissing ? [] : pastOf('lag')}
                      missing={missing}
                    />
                    <Plot
                      id={`read ${id}`}
                      label="Offsets committed per second"
                      atMs={loaded.atMs}
                      value={read}
                      past={pastOf('committed')}
                      missing={missing}
                      isRate
                    />
                  </div>
                  <Section title="Partitions">
                    <GroupPartitions group={group} next={next} />
                    <Unchecked unchecked={next?.unchecked.slice(0, 2) ?? []} />
                  </Section>
                  <Section title="Members">
                    <Members {...group} />
                  </Section>
                  {!events.error?.isOutage && (
                    <Section title="Rebalances">
                      <Show loaded={events}>{(all) => <TimeLine {...all} members={members} />}</Show>
                    </Section>
                  )}
                </>
              )}
              {skip !== undefined && <SkipRecord key={skip} group={group} place={skip} />}
            </>
          )
        }}
      </Show>
    </>
  )
}

const whyNoLag = ({ isLagMissing }: Group): string =>
  isLagMissing ? 'Some partitions have no commit, or do not answer.' : 'No offset is committed.'

/** Returns the age of the oldest record that the group has not read yet. */
function lagInTime({ lag, isLagMissing }: Group, next: NextRecords | undefined): string {
  if (lag === 0) return 'none'
  if (next === undefined) return isLagMissing ? 'unknown' : '–'
  const isComplete = !isLagMissing && next.unchecked.length === 0
  if (next.records.length === 0) return isComplete ? 'none' : '–'
  return `${isComplete ? '' : 'at least '}${duration(Math.max(...next.records.map(({ ageMs }) => ageMs)))}`
}

function GroupPartitions({ group, next }: { group: Group; next: NextRecords | undefined }) {
  const { type, members } = group
  const [other, setOther] = useState('')
  const partitions = usePartitionsWith(group, other)
  // Skipping a record is not offered for a share group. Such a group has no single next record, and its members can
  // reject a bad record themselves.
  const canSkip = !useAbout().isReadOnly && type !== 'share'
  const readers = new Map<string, string[]>()
  for (const member of members)
    for (const { topic, partition } of member.partitions)
      readers.set(`${topic} ${partition}`, [...(readers.get(`${topic} ${partition}`) ?? []), named(member.clientId)])
  const keyOf = ({ topic, partition }: { topic: string; partition: number }) => `${topic} ${partition}`
  const ages = new Map(next?.records.map((record) => [keyOf(record), record.ageMs]))
  return (
    <>
      <Table<Group['partitions'][number]>
        label="Partitions"
        rows={partitions}
        keyOf={keyOf}
        empty="The group has no offsets and no assignment."
        columns={[
          { name: 'Topic', style: 'name narrow', cell: ({ topic }) => <a href={topicLink(topic)}>{topic}</a> },
          numbers('Partition', ({ partition }) => partition),
          { name: 'Read by', style: 'fill minor muted', cell: (row) => readers.get(keyOf(row))?.join(', ') },
          {
            name: 'Committed',
            style: 'number',
            cell: ({ topic, partition, committed }) =>
              committed === null ? (
                <span class="muted">no position yet</span>
              ) : (
                <a href={topicLink(topic, { partition, from: 'offset', at: committed })}>{count(committed)}</a>
              ),
          },
          numbers('End', ({ end }) => end, { style: 'minor' }),
          {
            ...numbers('Lag', ({ lag }) => lag),
            cell: ({ lag, isLagMissing }) => (isLagMissing ? 'unknown' : count(lag)),
          },
          numbers('Lag in time', (row) => (row.lag ? (ages.get(keyOf(row)) ?? null) : null), {
            format: (ms) => (ms === null ? '–' : duration(ms)),
            style: 'minor',
          }),
          {
            name: 'Action',
            style: 'unnamed',
            cell: ({ topic, partition, committed, lag, isLagMissing }) =>
              canSkip &&
              (Boolean(lag) || isLagMissing) && (
                <button
                  type="button"
                  class="quiet"
                  title={`Skip a record of ${topic}-${partition}`}
                  onClick={() => change({ skip: [topic, partition, committed ?? []].flat().join(':') })}
                >
                  Skip<span class="minor"> a record…</span>
                </button>
              ),
          },
        ]}
      />
      <OtherTopic group={group} onChange={setOther} />
    </>
  )
}

const assignment = ({ partitions }: Group['members'][number]): string =>
  [...new Set(partitions.map(({ topic }) => topic))]
    .map((topic) => `${topic} ${ranges(partitions.flatMap((one) => (one.topic === topic ? one.partition : [])))}`)
    .join('; ')

const Members = ({ members }: Group) => (
  <Table
    label="Members"
    rows={members}
    keyOf={({ id }) => id}
    empty="No consumer is in the group now."
    columns={[
      { name: 'Client', style: 'name', cell: ({ clientId }) => <a href={clientLink(clientId)}>{named(clientId)}</a> },
      { name: 'Host', style: 'minor', cell: ({ host }) => host.replace(/^\//, '') },
      {
        name: 'Assignment',
        style: 'wrap fill',
        cell: (member) => assignment(member) || <span class="muted">none</span>,
      },
      { name: 'Member id', style: 'name narrow mono minor muted', cell: ({ id }) => id },
    ]}
  />
)

function TimeLine({ events, unchecked, members }: GroupEvents & Pick<Group, 'members'>) {
  if (events.length === 0)
    return <Empty>{unchecked.join(' ') || 'The running brokers have seen no rebalance of this group.'}</Empty>
  return (
    <>
      <ol class="timeline" aria-label="Rebalances, the newest first">
        {rebalanceLines(events, members)
          .slice(-SHOWN_EVENTS)
          .reverse()
          .map(({ atMs, event, reason }, index) => (
            <li key={index} class={event}>
              <time>{time(atMs)}</time>
              <strong>{event}</strong>
              <span>{reason}</span>
            </li>
          ))}
      </ol>
      <Unchecked unchecked={unchecked} />
    </>
  )
}
