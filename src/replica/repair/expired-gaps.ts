// Each replica removes tombstones by its own clock. So each may have records in another's gaps, although nothing is lost.
import type { Offsets } from '../../../protocol/offsets.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { readMessages } from '../../../protocol/records/legacy.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import type { Log } from '../../log/log.ts'
import { readCopies } from '../../log/operations/read/log-read.ts'
import { isAmong } from '../../log/state/damage/log-damage.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from './peer-reader.ts'

/** Each time the keys of the tombstones exceed this, the log is checked against them, and they are dropped. */
const MAX_KEY_BYTES = 2 * 1024 * 1024

/**
 * Returns whether the other replicas have only tombstones and markers in the damaged ranges of a log, and the log has no
 * record that needs one of them. No reader can tell such gaps from compaction. The replicas `behind` end before the last
 * gap, and have values in nearly every gap, so their values prove no loss.
 */
export async function lacksOnlyExpired(peers: PeerReader, partition: Partition, behind: number[]): Promise<boolean> {
  const { log } = partition
  const { ranges } = log.damage
  const tombstones = new Map<string, number>()
  const ended = ranges.map(() => new Set<number>())
  const isAnyNeeded = async (): Promise<boolean> => {
    const open = new Set<number>()
    for (const [at, { start }] of ranges.entries()) {
      for await (const batch of ownBatches(log, ranges[at - 1]?.end ?? log.logStartOffset, start))
        if (needsTombstone(tombstones, open, batch)) return true
      if (!open.isDisjointFrom(ended[at]!)) return true
    }
    return false
  }
  let keyBytes = 0
  const add = (batch: BatchView, skipsValues: boolean): boolean =>
    recordsOf(batch).every(({ key, value, offset }) => {
      if (key === null || value !== null) return skipsValues && value !== null
      keyBytes += key.length
      const name = key.toString('latin1')
      tombstones.set(name, Math.max(offset, tombstones.get(name) ?? 0))
      return true
    })
  for (const [at, range] of ranges.entries())
    for await (const [brokerId, batch] of batchesElsewhere(peers, partition, range)) {
      if (batch?.isControl) ended[at]!.add(batch.producerId)
      else if (batch === undefined || !add(batch, behind.includes(brokerId))) return false
      if (keyBytes <= MAX_KEY_BYTES) continue
      if (await isAnyNeeded()) return false
      tombstones.clear()
      keyBytes = 0
    }
  return !(await isAnyNeeded()) && log.damage.ranges.every((range) => isAmong(range, ranges))
}

const recordsOf = (batch: BatchView) => (batch.magic < 2 ? readMessages(batch).values() : readRecords(batch))

/** Also keeps track of the producers whose transactions are open. */
function needsTombstone(tombstones: Map<string, number>, open: Set<number>, batch: BatchView): boolean {
  if (batch.isControl) open.delete(batch.producerId)
  else if (batch.isTransactional && batch.recordCount > 0) open.add(batch.producerId)
  const isDeleted = ({ key, value, offset }: Pick<DecodedRecord, 'key' | 'value' | 'offset'>) =>
    key !== null && value !== null && offset < (tombstones.get(key.toString('latin1')) ?? 0)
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
    const read = await readCopies(log, { offset, upTo, failsFast: true })
    yield* read
    offset = read.at(-1)?.nextOffset ?? upTo
  }
}
