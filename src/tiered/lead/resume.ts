// A leader that has lost its disk, was elected uncleanly, or is restored has fewer records than the store. Only committed
// records are uploaded, so it continues behind them.

import { buildMarker } from '../../../protocol/records/control.ts'
import { assert } from '../../base/assert.ts'
import type { RemoteHistory } from '../../log/operations/remote/remote-part.ts'
import type { Partition } from '../../replica/partition.ts'
import type { TieringContext } from '../context.ts'
import type { Catalog } from '../metadata/catalog.ts'
import { lastEpochOf, piecesFrom, type StoredLog, storedLog, uploadedEnd } from '../metadata/lineage.ts'
import { readLogStart } from '../owner/log-starts.ts'
import { isRehearsalUnderWay } from '../owner/notes.ts'
import { REQUEST_MS } from '../ports.ts'
import { producersAfter } from '../scrub/salvage.ts'

/** Returns the stored log if it goes on behind the leader's, and the leader has no record of a later epoch. */
export function storedBeyond(catalog: Catalog, { log, leaderEpoch }: Partition): StoredLog | undefined {
  if ((catalog.finished.at(-1)?.endOffset ?? -1) < log.logEndOffset) return undefined
  const stored = storedLog(catalog)
  if (stored === undefined || stored.last.endOffset < log.logEndOffset) return undefined
  const epoch = lastEpochOf(stored.last)
  return log.epochOf(log.logEndOffset - 1) <= epoch && epoch < leaderEpoch ? stored : undefined
}

/** Moves the leader's log behind the stored records. An empty log also moves to the log start that the store has noted. */
export async function resume(context: TieringContext, partition: Partition, asksForStart: boolean): Promise<void> {
  const { metadata, store, logger, replicas } = context
  const { log, leaderEpoch, topic, index } = partition
  const { logEndOffset } = log
  const stored = storedBeyond(metadata.known(log), partition)
  if (stored === undefined && !asksForStart) return
  const start = Math.max(log.logStartOffset, await readLogStart(store.objects, log))
  const history =
    stored !== undefined && start <= stored.last.endOffset
      ? await historyOf(context, stored, start)
      : { logStartOffset: start, offset: start, epochs: [], producerSnapshot: undefined }
  const isUnchanged =
    partition.leaderEpoch === leaderEpoch && partition.log === log && log.logEndOffset === logEndOffset
  if (!partition.isLeader || !isUnchanged || log.isClosed || !log.isTiered || history.offset <= logEndOffset) return
  assert(start <= history.logStartOffset && history.logStartOffset <= history.offset, 'deleted records stay deleted')
  await partition.continueAfter(history)
  if (partition.log.logEndOffset < history.offset) return
  replicas.changed(partition)
  logger.info('the log continues after its records in tiered storage; any that were not uploaded are lost', {
    topic,
    partition: index,
    localEnd: logEndOffset,
    offset: history.offset,
  })
}

async function historyOf(context: TieringContext, { last, epochs }: StoredLog, start: number): Promise<RemoteHistory> {
  const catalog = context.metadata.known(last)
  const producerSnapshot = await producersAfter(context, { log: catalog, epochs }, last)
  const [first] = piecesFrom(catalog, epochs, start)
  return { logStartOffset: first?.start ?? start, offset: last.endOffset + 1, epochs, producerSnapshot }
}

/**
 * A segment is uploaded only when its transactions have ended. So one that is open and begins in the store has lost its
 * marker, and with it its outcome. The markers are appended before this returns.
 */
export function abortLostTransactions(context: TieringContext, partition: Partition): void {
  const { metadata, replicas, environment, cluster } = context
  const { log, topic, topicId, index, isLeader } = partition
  if (!isLeader || log.isClosed || !log.isTiered || log.producers.firstUnstableOffset === undefined) return
  const end = uploadedEnd(metadata.known(log), log)
  // DeleteRecords can move the log start into a transaction that is alive.
  if (end <= log.logStartOffset || isRehearsalUnderWay(cluster.image())) return
  for (const { producerId, epoch, coordinatorEpoch, txnFirstOffset = end } of [...log.producers.producers.values()]) {
    if (txnFirstOffset >= end) continue
    const timestamp = Math.floor(environment.clock.wallMs())
    const records = buildMarker({ producerId, producerEpoch: epoch, coordinatorEpoch, isCommit: false, timestamp })
    const entries = [{ topic, topicId, partition: index, records }]
    // If it fails, the next round tries again.
    void replicas.append({ acks: 1, timeoutMs: REQUEST_MS, origin: 'coordinator', apiVersion: 0, entries })
  }
}
