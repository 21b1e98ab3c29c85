import { useRef } from 'preact/hooks'
import type { TopicSummary, TopicUse } from '../../answers.ts'
import { go, topicLink, useAddress } from '../address.ts'
import { call, fresh, type Loaded, useLoad } from '../api.ts'
import { clockTime, counted, duration, parseMs, rate, size } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Input, numberOf, pairsOf, type Values } from '../parts/fields.tsx'
import { Heading, Option, Show, useFilter } from '../parts/layout.tsx'
import { perSecond } from '../parts/samples.ts'
import { sizeColumns } from '../parts/sizes.ts'
import { useEmptyText } from '../parts/state-line.tsx'
import { HealthStatus, healthRank } from '../parts/status.tsx'
import { type Column, numbers, Table } from '../parts/table.tsx'

/**
 * The page fetches the topic list regularly. It keeps this many of the latest results to compute each topic's write
 * rate.
 */
const RATE_LOADS = 4

type Row = TopicSummary & Partial<TopicUse> & { readonly perSecond: number | null }

function retentionText({ cleanupPolicy, retentionMs, retentionBytes }: Row): string {
  if (cleanupPolicy == null || retentionMs == null || retentionBytes == null) return '–'
  const limits = [retentionMs >= 0 && duration(retentionMs), retentionBytes >= 0 && size(retentionBytes)]
  return (cleanupPolicy.includes('delete') && limits.filter(Boolean).join(', ')) || 'no limit'
}

const lastWriteText = (ms: number | null): string => (ms === null ? '–' : ms < 0 ? 'none' : clockTime(ms))

const columnsFor = (rows: readonly Row[]): Column<Row>[] => [
  {
    name: 'Name',
    style: 'fill name',
    cell: ({ name }) => <a href={topicLink(name)}>{name}</a>,
    sortBy: ({ name }) => name,
  },
  {
    name: 'Replicas',
    cell: ({ health }) => <HealthStatus health={health} />,
    sortBy: ({ health }) => healthRank(health),
  },
  numbers('Partitions', ({ partitions }) => partitions, { style: 'minor' }),
  numbers('Replication', ({ replicationFactor }) => replicationFactor, { style: 'rare' }),
  numbers('Offsets', ({ records }) => records),
  numbers('Per second', ({ perSecond }) => perSecond, { format: rate, style: 'minor' }),
  numbers('Last write', ({ lastWriteMs }) => lastWriteMs ?? null, { format: lastWriteText, style: 'minor' }),
  ...sizeColumns(rows, ({ bytes }) => bytes),
  {
    name: 'Retention',
    style: 'number minor extra',
    cell: retentionText,
    sortBy: (row) =>
      retentionText(row) === 'no limit' || row.retentionMs === -1 ? Number.MAX_VALUE : (row.retentionMs ?? -1),
  },
  {
    name: 'Cleanup',
    style: 'minor extra',
    cell: ({ cleanupPolicy }) => cleanupPolicy ?? '–',
    sortBy: ({ cleanupPolicy }) => cleanupPolicy ?? '',
  },
]

/**
 * Returns a function that gives a topic's write rate in records per second. The rate is null until the topic list has
 * been loaded twice.
 */
function useRates(loaded: Loaded<TopicSummary[]>): (topic: string) => number | null {
  const loads = useRef<{ atMs: number; written: Map<string, number | null> }[]>([]).current
  const { data, atMs } = loaded
  if (data && atMs && atMs !== loads.at(-1)?.atMs) {
    loads.push({ atMs, written: new Map(data.map(({ name, written }) => [name, written])) })
    if (loads.length > RATE_LOADS) loads.shift()
  }
  return (topic) => {
    const totals = loads.map(({ atMs, written }) => ({ atMs, value: written.get(topic) ?? null }))
    return (fresh(loaded) && perSecond(totals).at(-1)?.value) ?? null
  }
}

export function TopicsPage() {
  const loaded = useLoad<TopicSummary[]>('topics')
  const uses = new Map(fresh(useLoad<TopicUse[]>('topic-uses', { leastMs: 4000 }))?.map((use) => [use.name, use]))
  const rateOf = useRates(loaded)
  const [matches, filter] = useFilter('Filter topics')
  const { internal, q } = useAddress().query
  const none = useEmptyText('topics', 'There are no topics yet.')
  const rows = (loaded.data ?? [])
    .filter(({ name, isInternal }) => matches(name) && (internal || !isInternal))
    .map((topic): Row => ({ ...topic, ...uses.get(topic.name), perSecond: rateOf(topic.name) }))
  return (
    <>
      <Heading title="Topics">
        <Action label="Create topic" title="Create a topic" confirm="Create" style="primary" run={create}>
          <Input label="Name" name="name" required />
          <div class="row">
            <Input label="Partitions" name="partitions" type="number" min={1} hint="default" />
            <Input label="Replication factor" name="replicationFactor" type="number" min={1} hint="default" />
          </div>
          <Input label="Retention" name="retention" hint="default, or 12h, 7d or forever" />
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
            columns={columnsFor(rows)}
            rows={rows}
            keyOf={({ name }) => name}
            empty={q ? 'No topic matches the filter.' : none}
          />
        )}
      </Show>
    </>
  )
}

const LEAST_BARE_MS = 60_000

function retentionMsOf(text: string): string {
  const ms = parseMs(text)
  if (ms === undefined) throw new Error(`Retention ${text}: write it as 90s, 12h, 7d or forever.`)
  // The field names no unit, and a 7 that was meant as days would have the records deleted at once.
  if (/^\d+$/.test(text) && Number(text) < LEAST_BARE_MS)
    throw new Error(`Retention ${text}: add the unit, such as ${text}d or ${text}ms.`)
  return ms
}

async function create({
  name = '',
  partitions,
  replicationFactor,
  retention,
  configs: lines,
}: Values): Promise<string> {
  const configs = Object.fromEntries(pairsOf(lines).map(({ key, value }) => [key, value]))
  if (retention !== undefined && 'retention.ms' in configs)
    throw new Error('Give the retention once: in its field, or as retention.ms.')
  if (retention !== undefined) configs['retention.ms'] = retentionMsOf(retention.trim())
  await call('POST', 'topics', {
    name: name.trim(),
    partitions: numberOf(partitions),
    replicationFactor: numberOf(replicationFactor),
    configs,
  })
  go(topicLink(name.trim()))
  return `Topic ${name} is created.`
}
