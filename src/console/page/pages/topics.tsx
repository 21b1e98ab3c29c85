import type { TopicSummary } from '../../answers.ts'
import { go, topicLink, useAddress } from '../address.ts'
import { call, useLoad } from '../api.ts'
import { counted, size } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Input, numberOf, pairsOf, type Values } from '../parts/fields.tsx'
import { Heading, Option, Show, useFilter } from '../parts/layout.tsx'
import { HealthStatus, healthRank } from '../parts/status.tsx'
import { type Column, numbers, Table } from '../parts/table.tsx'

const COLUMNS: readonly Column<TopicSummary>[] = [
  { name: 'Name', style: 'fill', cell: ({ name }) => <a href={topicLink(name)}>{name}</a>, sortBy: ({ name }) => name },
  {
    name: 'Replicas',
    cell: ({ health }) => <HealthStatus health={health} />,
    sortBy: ({ health }) => healthRank(health),
  },
  numbers('Partitions', ({ partitions }) => partitions, { style: 'minor' }),
  numbers('Replication', ({ replicationFactor }) => replicationFactor, { style: 'minor' }),
  numbers('Records', ({ records }) => records),
  numbers('Size', ({ bytes }) => bytes, { format: size, style: 'minor' }),
]

export function TopicsPage() {
  const loaded = useLoad<TopicSummary[]>('topics')
  const [matches, filter] = useFilter('Filter topics')
  const { internal, q } = useAddress().query
  const rows = loaded.data?.filter(({ name, isInternal }) => matches(name) && (internal || !isInternal)) ?? []
  return (
    <>
      <Heading title="Topics">
        <Action label="Create topic" title="Create a topic" confirm="Create" style="primary" run={create}>
          <Input label="Name" name="name" required />
          <div class="row">
            <Input label="Partitions" name="partitions" type="number" min={1} hint="default" />
            <Input label="Replication factor" name="replicationFactor" type="number" min={1} hint="default" />
          </div>
          <Input label="Configs" name="configs" rows={3} hint="cleanup.policy=compact" />
        </Action>
      </Heading>
      <div class="toolbar">
        {filter}
        <Option name="internal" label="Internal topics" />
        <span class="muted last">{loaded.data && counted(rows.length, 'topic')}</span>
      </div>
      <Show loaded={loaded}>
        {() => (
          <Table
            label="Topics"
            columns={COLUMNS}
            rows={rows}
            keyOf={({ name }) => name}
            empty={q ? 'No topic matches the filter.' : 'There are no topics yet.'}
          />
        )}
      </Show>
    </>
  )
}

async function create({ name = '', partitions, replicationFactor, configs }: Values): Promise<string> {
  await call('POST', 'topics', {
    name: name.trim(),
    partitions: numberOf(partitions),
    replicationFactor: numberOf(replicationFactor),
    configs: Object.fromEntries(pairsOf(configs).map(({ key, value }) => [key, value])),
  })
  go(topicLink(name.trim()))
  return `Topic ${name} is created.`
}
