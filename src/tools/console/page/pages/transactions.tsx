import type { Transaction, Transactions } from '../../answers.ts'
import { topicLink } from '../address.ts'
import { call, useLoad } from '../api.ts'
import { counted, duration } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Heading, Notice, Show } from '../parts/layout.tsx'
import { useEmptyText } from '../parts/state-line.tsx'
import { named } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'

const COLUMNS: readonly Column<Transaction>[] = [
  { name: 'Transactional id', style: 'name narrow', cell: ({ id }) => named(id), sortBy: ({ id }) => id },
  { name: 'Producer', style: 'minor', cell: ({ producerId }) => producerId },
  { name: 'State', style: 'minor', cell: ({ state }) => state },
  { name: 'Age', style: 'number', cell: ({ ageMs }) => duration(ageMs), sortBy: ({ ageMs }) => ageMs },
  { name: 'Timeout', style: 'number minor', cell: ({ timeoutMs }) => duration(timeoutMs) },
  { name: 'Holds up', style: 'wrap', cell: (transaction) => <HeldUp {...transaction} /> },
  { name: 'Action', style: 'unnamed', cell: (transaction) => <Abort {...transaction} /> },
]

export function TransactionsPage() {
  const none = useEmptyText('open transactions', 'No transaction is open.')
  return (
    <>
      <Heading title="Transactions" />
      <p class="lead">Consumers with read_committed read a partition only up to its oldest open transaction.</p>
      <Show loaded={useLoad<Transactions>('transactions/open')}>
        {({ transactions, unchecked }) => (
          <>
            {unchecked.length > 0 && <Notice>{unchecked.join(' ')}</Notice>}
            <Table
              label="Open transactions"
              columns={COLUMNS}
              rows={transactions}
              keyOf={({ id }) => id}
              empty={unchecked.length === 0 && none}
            />
          </>
        )}
      </Show>
    </>
  )
}

const HeldUp = ({ partitions }: Transaction) => (
  <ul>
    {partitions.map(({ topic, partition, firstOffset, heldUp }) => (
      <li key={`${topic} ${partition}`}>
        <a href={topicLink(topic, { partition, ...(firstOffset !== null && { from: 'offset', at: firstOffset }) })}>
          {topic}-{partition}
        </a>
        {heldUp !== null && <span class="muted">{`: ${counted(heldUp, 'record')} from offset ${firstOffset}`}</span>}
      </li>
    ))}
  </ul>
)

function Abort({ id, start, ageMs }: Transaction) {
  const run = async () => {
    await call('POST', 'transactions/abort', { id, start })
    return `The transaction of ${id} is aborted.`
  }
  return (
    <Action label="Abort" title={`Abort the transaction of ${id}`} style="quiet" isDestructive run={run}>
      <p>
        It has been open for {duration(ageMs)}. Consumers with read_committed will skip its records. Its producer is
        fenced, and must start again.
      </p>
    </Action>
  )
}
