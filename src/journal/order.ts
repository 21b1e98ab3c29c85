import type { OfPartition } from '../../protocol/journal.ts'
import type { ClusterEvent } from './events.ts'

type Read = ClusterEvent<'received'>
type Write = ClusterEvent<'wrote'>

const keyOf = ({ topic, partition }: OfPartition): string => `${topic} ${partition}`

const isWrite = (event: ClusterEvent): event is Write => event.kind === 'wrote' && !event.isDuplicate

/** A write after the end of the run is of other records, which have taken these offsets after a truncation. */
const includes = (read: Read, write: Write | undefined): write is Write =>
  write !== undefined && write.start < read.end && write.atMs <= read.lastMs

/**
 * Moves each read after the writes of its records. A run of reads has the time of its first Fetch, and so may name
 * offsets that were written later. It is split where its group has committed meanwhile.
 */
export function* writesFirst(events: readonly ClusterEvent[]): Generator<ClusterEvent> {
  const comingWrites = Map.groupBy(events.filter(isWrite).reverse(), keyOf)
  const heldReads = new Map<string, Read[]>()
  for (const event of events) {
    if (!isWrite(event) && event.kind !== 'received' && event.kind !== 'committed') {
      yield event
      continue
    }
    const key = keyOf(event)
    const writes = comingWrites.get(key) ?? []
    const reads = heldReads.get(key) ?? []
    if (event.kind === 'wrote') yield writes.pop()!
    if (event.kind === 'received') reads.push(event)
    heldReads.set(key, yield* release(reads, writes.at(-1), event))
    if (event.kind === 'committed') yield event
  }
}

/** Yields what can be told of `reads` at the event `now`, and returns the rest. */
function* release(reads: readonly Read[], next: Write | undefined, now: ClusterEvent): Generator<Read, Read[]> {
  const { atMs } = now
  const rest: Read[] = []
  for (const read of reads) {
    if (!includes(read, next)) yield { ...read, atMs }
    else if (now.kind === 'committed' && read.groupIds.includes(now.groupId) && read.start < next.start) {
      yield { ...read, atMs, lastMs: atMs, end: next.start }
      rest.push({ ...read, start: next.start })
    } else rest.push(read)
  }
  return rest
}
