import type { Group, Transactions } from '../../answers.ts'
import { link } from '../address.ts'
import { fresh, useLoad } from '../api.ts'
import { count, duration } from '../format.ts'
import { Notice } from '../parts/layout.tsx'
import { named } from '../parts/status.tsx'

/** A healthy producer ends its transactions sooner, and they would make the notice flicker. */
const LEAST_AGE_MS = 3000
const MOST_NAMED = 3

/** Names the open transactions at which a group waits. A group that has committed beyond one does not wait for it. */
export function BlockingTransactions({ partitions }: Group) {
  const waiting = partitions.filter(({ lag }) => lag !== 0)
  const { transactions = [] } = fresh(useLoad<Transactions>(waiting.length > 0 ? 'transactions/open' : null)) ?? {}
  const blocking = transactions.flatMap(({ id, ageMs, partitions }) => {
    const held = partitions.find(
      ({ topic, partition, firstOffset }) =>
        firstOffset !== null &&
        waiting.some(
          (one) => one.topic === topic && one.partition === partition && (one.committed ?? 0) <= firstOffset,
        ),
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
