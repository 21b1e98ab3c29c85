import type { Group, GroupEvents } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { clientLink, go, link, topicLink, useAddress, withQuery } from '../address.ts'
import { call, useLoad } from '../api.ts'
import { count, ranges, time } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Empty, Facts, Heading, Section, Show } from '../parts/layout.tsx'
import { Plot } from '../parts/plot.tsx'
import { GroupStatus, named } from '../parts/status.tsx'
import { numbers, Table } from '../parts/table.tsx'
import { ResetOffsets } from './group-reset.tsx'

const SHOWN_EVENTS = 50

export function GroupPage() {
  const { id = '' } = useAddress().query
  const path = withQuery('group', { id })
  const loaded = useLoad<Group>(path)
  const events = useLoad<GroupEvents>(withQuery('group/events', { id }))
  const remove = async () => {
    await call('DELETE', path)
    go(link('groups'))
    return `Group ${id} is deleted.`
  }
  return (
    <>
      <Heading title={named(id)} parent={['Groups', link('groups')]}>
        {loaded.data && (
          <>
            <Action label="Delete" title={`Delete ${id}`} confirm="Delete the group" isDestructive run={remove}>
              <p>Deletes the committed offsets. Its consumers then begin where their auto.offset.reset says.</p>
            </Action>
            <ResetOffsets group={loaded.data} />
          </>
        )}
      </Heading>
      <Show loaded={loaded}>
        {(group) => {
          const { state, type, assignor, members, partitions, lag } = group
          const read = sum(partitions.map(({ committed }) => committed ?? 0))
          const facts = { State: <GroupStatus state={state} />, Type: type, Members: count(members.length) }
          return (
            <>
              <Facts facts={{ ...facts, ...(assignor && { Assignor: assignor }) }} />
              <div class="plots">
                <Plot id={`lag ${id}`} label="Lag" atMs={loaded.atMs} value={lag} />
                <Plot id={`read ${id}`} label="Records committed per second" atMs={loaded.atMs} value={read} isRate />
              </div>
              <Section title="Partitions">
                <GroupPartitions {...group} />
              </Section>
              <Section title="Members">
                <Members {...group} />
              </Section>
              {!events.error?.isOutage && (
                <Section title="Rebalances">
                  <Show loaded={events}>{(all) => <TimeLine {...all} />}</Show>
                </Section>
              )}
            </>
          )
        }}
      </Show>
    </>
  )
}

function GroupPartitions({ partitions, members }: Group) {
  const readers = new Map<string, string[]>()
  for (const member of members)
    for (const { topic, partition } of member.partitions)
      readers.set(`${topic} ${partition}`, [...(readers.get(`${topic} ${partition}`) ?? []), named(member.clientId)])
  const keyOf = ({ topic, partition }: Group['partitions'][number]) => `${topic} ${partition}`
  return (
    <Table<Group['partitions'][number]>
      label="Partitions"
      rows={partitions}
      keyOf={keyOf}
      empty="The group has no offsets and no assignment."
      columns={[
        { name: 'Topic', style: 'name', cell: ({ topic }) => <a href={topicLink(topic)}>{topic}</a> },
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
        numbers('Lag', ({ lag }) => lag),
      ]}
    />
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
      { name: 'Assignment', style: 'wrap', cell: (member) => assignment(member) || <span class="muted">none</span> },
      { name: 'Member id', style: 'fill mono minor muted', cell: ({ id }) => id },
    ]}
  />
)

function TimeLine({ events, unchecked }: GroupEvents) {
  if (events.length === 0)
    return <Empty>{unchecked.join(' ') || 'The running brokers have seen no rebalance of this group.'}</Empty>
  return (
    <ol class="timeline" aria-label="Rebalances, the newest first">
      {events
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
  )
}
