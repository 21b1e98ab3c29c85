import type { Log } from '../../log/log.ts'
import type { AbortedTransaction } from '../../log/operations/read/log-read.ts'
import { type AbortedTxn, abortsFrom } from '../../log/segment/indexes/txn-index.ts'
import { unreadable } from '../../log/state/damage/log-damage.ts'
import { unavailable } from '../failures.ts'
import { pieceAt } from '../metadata/lineage.ts'
import type { MetadataTopic } from '../metadata/metadata-topic.ts'
import type { CachedStore } from './cached-store.ts'
import { findPiece } from './find-piece.ts'

/** Offsets of a log without abort markers, which its next read need not walk again. A truncation replaces the key. */
const withoutAborts = new WeakMap<Log['epochs']['entries'], { from: number; to: number }>()

/** Returns the aborted transactions with records in [from, to). Their markers may be in any later segment. */
export async function abortedIn(
  { metadata, store }: { readonly metadata: MetadataTopic; readonly store: CachedStore },
  log: Log,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<AbortedTransaction[]> {
  const found: AbortedTransaction[] = []
  let offset = from
  /** Takes the markers in [offset, end), and returns true if no later one can matter. */
  const collect = (entries: Iterable<AbortedTxn>, end: number): boolean => {
    for (const { producerId, firstOffset, lastOffset, lastStableOffset } of entries) {
      if (lastOffset >= end) break
      if (firstOffset < to) found.push({ producerId, firstOffset })
      if (lastStableOffset >= to) return true
    }
    return false
  }
  const catalog = metadata.known(log)
  const known = withoutAborts.get(log.epochs.entries)
  const clean = known !== undefined && known.from <= from && from <= known.to ? known : { from, to: from }
  withoutAborts.set(log.epochs.entries, clean)
  offset = clean.to
  while (offset < log.localLogStartOffset) {
    const piece = pieceAt(catalog, log.epochs.entries, offset) ?? (await findPiece(metadata, log, offset))
    const end = Math.min(piece.end, log.localLogStartOffset)
    if (!piece.segment.txnIndexEmpty) {
      const index = await store.txnIndex(piece.segment)
      if (collect(abortsFrom(index, offset), end)) return found
    } else if (clean.to === offset) clean.to = end
    offset = end
  }
  if (log.tiering.lacksFirstSnapshot) throw unavailable(`the producer state at offset ${offset} is not known`)
  for (const segment of log.segments) {
    const { isRecovered, damage } = segment
    // An index that was rebuilt around damage may lack an abort.
    if (isRecovered && damage.hasOffsets && log.repair.holeOffset !== undefined) throw unreadable(log.damage.ranges[0]!)
    if (collect(log.aborts.from(segment, offset), log.logEndOffset)) break
  }
  return found
}
