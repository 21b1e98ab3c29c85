import type { Flow } from '../../answers.ts'
import { useAddress, withQuery } from '../address.ts'
import { fresh, useLoad } from '../api.ts'
import type { Box } from '../flow/box.ts'
import { lagText, perSecond, type RateOf, useRates } from '../flow/figures.ts'
import { type Graph, graphOf, type Use } from '../flow/graph.ts'
import { JournalSection } from '../flow/journal.tsx'
import { LINKS, Picture } from '../flow/picture.tsx'
import { count, counted, rate } from '../format.ts'
import { Empty, Heading, Option, Show, Unchecked, useFilter } from '../parts/layout.tsx'
import { useEmptyText } from '../parts/state-line.tsx'
import { named } from '../parts/status.tsx'
import { numbers, Table } from '../parts/table.tsx'

export function FlowPage() {
  const [, filter] = useFilter('Filter by topic, group or client')
  const loaded = useLoad<Flow>(withQuery('flow', { q: useAddress().query.q }), { keepsLast: true })
  return (
    <>
      <Heading title="Flow" />
      <div class="toolbar">
        {filter}
        <Option name="table" label="As a table" />
        <span class="muted last">{loaded.data && extentOf(loaded.data)}</span>
      </div>
      <Show loaded={loaded}>{(flow) => <Overall flow={flow} isCurrent={fresh(loaded) !== undefined} />}</Show>
      {!loaded.error?.isOutage && <JournalSection />}
    </>
  )
}

const extentOf = ({ topics, groups }: Flow): string =>
  `${counted(topics.length, 'topic')}, ${counted(groups.length, 'group')}`

function Overall({ flow, isCurrent }: { flow: Flow; isCurrent: boolean }) {
  const { q, table } = useAddress().query
  const { topics, writes, reads, matching, unchecked } = flow
  const graph = graphOf(flow)
  const lastRateOf = useRates(flow, graph)
  const rateOf: RateOf = (part) => (isCurrent ? lastRateOf(part) : null)
  const none = useEmptyText('topics', 'There is no topic yet. Clients appear here when they write or read.')
  const arrows = writes.length + reads.length
  const View = table === undefined ? Picture : ArrowTable
  return (
    <>
      {(topics.length < matching.topics || arrows < matching.arrows) && (
        <p class="notice idle">
          This is a part: {count(topics.length)} of {counted(matching.topics, 'topic')}
          {arrows < matching.arrows && `, and ${count(arrows)} of ${counted(matching.arrows, 'arrow')}`}. Use the filter
          to see others.
        </p>
      )}
      {topics.length === 0 && <Empty>{q ? 'No topic, group or client matches the filter.' : none}</Empty>}
      {arrows > 0 && <View flow={flow} graph={graph} rateOf={rateOf} />}
      {graph.unused.length > 0 && <Unused topics={graph.unused} rateOf={rateOf} />}
      {reads.some(({ counts }) => counts === 'committed') && (
        <p class="note">Where the brokers cannot tell what a group has received, its rate is that of its commits.</p>
      )}
      <Unchecked unchecked={unchecked} />
    </>
  )
}

const Unused = ({ topics, rateOf }: { topics: readonly Box[]; rateOf: RateOf }) => (
  <p class="unused">
    <span class="muted">No known writer or reader:</span>
    {topics.map((topic) => (
      <a key={topic.key} class="tag own" href={LINKS.topic(topic.name)}>
        {topic.name}
        {Boolean(rateOf(topic)) && ` · ${perSecond(rateOf(topic)!)}`}
      </a>
    ))}
  </p>
)

function ArrowTable({ graph, rateOf }: { graph: Graph; rateOf: RateOf }) {
  const linkTo = (kind: keyof typeof LINKS, name: string) => <a href={LINKS[kind](name)}>{named(name)}</a>
  return (
    <Table<Use>
      label="Writers and readers"
      rows={graph.arrows.flatMap(({ uses }) => uses).sort((one, other) => one.topic.localeCompare(other.topic))}
      keyOf={({ key }) => key}
      columns={[
        { name: 'Topic', style: 'name', cell: ({ topic }) => linkTo('topic', topic) },
        { name: 'Use', style: 'wrap muted', cell: ({ read }) => (read ? `read by ${read.by}` : 'written by client') },
        {
          name: 'Name',
          style: 'name fill',
          cell: ({ write, read }) => (read ? linkTo(read.by, read.id) : linkTo('client', write!.clientId)),
        },
        numbers('Records/s', rateOf, { format: rate }),
        { name: 'Lag', style: 'number', cell: ({ read }) => read && lagText(read) },
      ]}
    />
  )
}
