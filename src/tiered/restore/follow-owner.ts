import { offsetRange } from '../../base/words.ts'
import type { Partition } from '../../replica/partition.ts'
import type { TieringContext } from '../context.ts'
import { piecesFrom } from '../metadata/lineage.ts'
import { readLogStart } from '../owner/log-starts.ts'
import { problemOfListed } from '../store/segment-store.ts'

/**
 * Moves the log start of a rehearsal's leader to the first record that the owner of the store still has. The rehearsal's
 * own records stay, since the owner has others at their offsets.
 */
export async function followOwner(
  { store, metadata, replicas, logger }: TieringContext,
  partition: Partition,
): Promise<void> {
  const { log } = partition
  const mayMove = () => partition.isLeader && !partition.awaitsStore && !log.isClosed
  if (!mayMove() || log.logStartOffset === log.localLogStartOffset) return
  const noted = await readLogStart(store.objects, log)
  // A deleted topic has no note.
  const listed = new Map((await store.list(log)).map((one) => [one.segmentId, one]))
  const first = piecesFrom(metadata.known(log), log.epochs.entries, Math.max(noted, log.logStartOffset)).find(
    ({ segment }) => problemOfListed(store, segment, listed.get(segment.segmentId)) === undefined,
  )
  const start = Math.min(first?.start ?? Number.POSITIVE_INFINITY, log.localLogStartOffset)
  const from = Math.max(noted, log.logStartOffset)
  if (!mayMove() || !log.advanceLogStart(start)) return
  replicas.changed(partition)
  if (start > from)
    logger.warn(
      `the ${offsetRange(from, start)} have left the store: its owner has deleted the topic, or their objects are lost`,
      { topic: log.topic, partition: log.partition },
    )
}
