// Each replica removes tombstones by its own clock. So each may have records in another's gaps, although nothing is lost.
import type { Offsets } from '../../../protocol/offsets.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { readMessages } from '../../../protocol/records/legacy.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { giveBack } from '../../base/slabs.ts'
import type { Log } from '../../log/log.ts'
import { isAmong } from '../../log/state/damage/log-damage.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from './peer-reader.ts'

interface Tombstones {
  /** The offset of each key's last tombstone. */
  readonly offsets: Map<string, number>
  keyBytes: number
}

const MAX_KEY_BYTES = 2 * 1024 * 1024
const READ_BYTES = 1024 * 1024

/**
 * Returns whether the other replicas have only tombstones and markers in the damaged ranges of a log, and the log has no
 * record that needs one of them. No reader can tell such gaps from compaction. The replicas `behind` end before the last
 * gap, and have values in nearly every gap, so their values prove no loss.
 */
export async function lacksOnlyExpired(peers: PeerReader, partition: Partition, behind: number[]): Promise<boolean> {
  const { log } = partition
  const { ranges } = log.damage
  const tombstones: Tombstones = { offsets: new Map(), keyBytes: 0 }
  const ended = ranges.map(() => new Set<number>())
  for (const [at, range] of ranges.entries())
    for await (const [brokerId, batch] of batchesElsewhere(peers, partition, range)) {
      if (batch?.isControl) ended[at]!.add(batch.producerId)
      else if (batch === undefined || !addTombstones(tombstones, batch, behind.includes(brokerId))) return false
    }
  const open = new Set<number>()
  for (const [at, { start }] of ranges.entries()) {
    for await (const batch of ownBatches(log, ranges[at - 1]?.end ?? log.logStartOffset, start))
      if (needsTombstone(tombstones, open, batch)) return false
    if (!open.isDisjointFrom(ended[at]!)) return false
  }
  return log.damage.ranges.every((range) => isAmong(range, ranges))
}

const recordsOf = (batch: BatchView) => (batch.magic < 2 ? readMessages(batch).values() : readRecords(batch))

/** Returns false if the batch has a value that counts, or there are too many keys. */
function addTombstones(tombstones: Tombstones, batch: BatchView, skipsValues: boolean): boolean {
  for (const { key, value, offset } of recordsOf(batch)) {
    if (skipsValues && value !== null) continue
    if (key === null || value !== null) return false
    tombstones.keyBytes += key.length
    const name = key.toString('latin1')
    tombstones.offsets.set(name, Math.max(offset, tombstones.offsets.get(name) ?? 0))
  }
  return tombstones.keyBytes <= MAX_KEY_BYTES
}

/** Also keeps track of the producers whose transactions are open. */
function needsTombstone({ offsets }: Tombstones, open: Set<number>, batch: BatchView): boolean {
  if (batch.isControl) open.delete(batch.producerId)
  else if (batch.isTransactional && batch.recordCount > 0) open.add(batch.producerId)
  const isDeleted = ({ key, value, offset }: Pick<DecodedRecord, 'key' | 'value' | 'offset'>) =>
    key !== null && value !== null && offset < (offsets.get(key.toString('latin1')) ?? 0)
  return !batch.isControl && recordsOf(batch).some(isDeleted)
}

/** Yields no batch for a live replica that does not answer. */
async function* batchesElsewhere(
  peers: PeerReader,
  partition: Partition,
  { start, end }: Offsets,
): AsyncGenerator<[brokerId: number, batch?: BatchView], void, undefined> {
  for (const brokerId of peers.of(partition))
    for (let offset = start; offset < end;) {
      const copy = await peers.read(brokerId, partition, offset)
      if (copy === undefined) return yield [brokerId]
      for (const batch of copy.batches) if (batch.baseOffset < end) yield [brokerId, batch]
      offset = copy.batches.at(-1)?.nextOffset ?? (copy.resumesAt > offset ? copy.resumesAt : end)
    }
}

async function* ownBatches(log: Log, start: number, upTo: number): AsyncGenerator<BatchView> {
  for (let offset = start; offset < upTo;) {
    const { records } = await log.read({ offset, upTo, maxBytes: READ_BYTES, minOneBatch: true, failsFast: true })
    const read = [...batches(Buffer.concat(records))]
    giveBack(records)
    yield* read
    offset = read.at(-1)?.nextOffset ?? upTo
  }
}
