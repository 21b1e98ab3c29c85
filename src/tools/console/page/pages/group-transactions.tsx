import type { Group, Transactions } from '../../answers.ts'
import { link } from '../address.ts'
import { fresh, useLoad } from '../api.ts'
import { count, duration } from '../format.ts'
import { Notice } from '../parts/layout.tsx'
import { named } from '../parts/status.tsx'

/** A healthy producer ends its transactions sooner, and they would make the notice flicker. */
const LEAST_AGE_MS = 3000
const MOST_NAMED = 3

/**
 * Names the open transactions in a group's partitions. A commit beyond one proves nothing: after a reset to the end, a
 * consumer with read_committed waits there too.
 */
export function BlockingTransactions({ partitions: own }: Group) {
  const { transactions = [] } = fresh(useLoad<Transactions>(own.length > 0 ? 'transactions/open' : null)) ?? {}
  const blocking = transactions.flatMap(({ id, ageMs, partitions }) => {
    const held = partitions.find(
      ({ topic, partition, firstOffset }) =>
        firstOffset !== null && own.some((one) => one.topic === topic && one.partition === partition),
    )
    return held && ageMs >= LEAST_AGE_MS ? { id, ageMs, ...held } : []
  })
  return (
    <>
      {blocking.slice(0, MOST_NAMED).map(({ id, ageMs, topic, partition, firstOffset }) => (
        <Notice key={id}>
          The transaction of <a href={link('transactions')}>{named(id)}</a> has been open for {duration(ageMs)}. Until
          it ends, consumers with read_committed get nothing of {topic}-{partition} from offset {count(firstOffset)} on.
        </Notice>
      ))}
    </>
  )
}
