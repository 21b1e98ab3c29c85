// A leader that has lost its disk, was elected uncleanly, or is restored has fewer records than the store. Only committed
// records are uploaded, so it continues behind them.

import { buildMarker } from '../../../protocol/records/control.ts'
import { clusterCommands } from '../../base/advice.ts'
import { assert } from '../../base/assert.ts'
import type { RemoteHistory } from '../../log/operations/remote/remote-part.ts'
import type { Partition } from '../../replica/partition.ts'
import type { TieringContext } from '../context.ts'
import { unavailable } from '../failures.ts'
import type { Catalog } from '../metadata/catalog.ts'
import { lastEpochOf, piecesFrom, type StoredLog, storedLog, uploadedEnd } from '../metadata/lineage.ts'
import { readLogStart } from '../owner/log-starts.ts'
import { isRehearsalUnderWay, notesIn, RESTORING_NOTE } from '../owner/notes.ts'
import { REQUEST_MS } from '../ports.ts'
import { allProducersAfter, producersAfter } from '../scrub/salvage.ts'

/** Returns the stored log if it goes on behind the leader's, and the leader has no record of a later epoch. */
export function storedBeyond(catalog: Catalog, { log, leaderEpoch }: Partition): StoredLog | undefined {
  if ((catalog.finished.at(-1)?.endOffset ?? -1) < log.logEndOffset) return undefined
  const stored = storedLog(catalog)
  if (stored === undefined || stored.last.endOffset < log.logEndOffset) return undefined
  const epoch = lastEpochOf(stored.last)
  return log.epochOf(log.logEndOffset - 1) <= epoch && epoch < leaderEpoch ? stored : undefined
}

/** The store cannot tell which transactions are open at `offset`, where a leader is to continue. */
export interface Doubt {
  readonly offset: number
  /** Set by `odradek storage give-up`. */
  isAccepted: boolean
}

export const DOUBT_REASON =
  'the producer state is lost, so aborted records of transactions that were open there may count as committed'

const doubts = new WeakMap<Partition, Doubt>()

/** A doubt ends when the leader no longer has to continue there, also because it has taken a record. */
export function doubtOf({ metadata }: TieringContext, partition: Partition): Doubt | undefined {
  const doubt = doubts.get(partition)
  if (doubt === undefined || !partition.isLeader) return undefined
  return storedBeyond(metadata.known(partition.log), partition)?.last.endOffset === doubt.offset - 1 ? doubt : undefined
}

/**
 * Moves the leader's log behind the stored records. An empty log also moves to the log start that the store has noted.
 * @throws ProtocolError while there is a doubt that no operator has accepted
 */
export async function resume(context: TieringContext, partition: Partition, asksForStart: boolean): Promise<void> {
  const { metadata, store, logger, replicas } = context
  const { log, leaderEpoch, topic, index } = partition
  const { logEndOffset } = log
  const stored = storedBeyond(metadata.known(log), partition)
  if (stored === undefined && !asksForStart) return
  const start = Math.max(log.logStartOffset, await readLogStart(store.objects, log))
  const history =
    stored !== undefined && start <= stored.last.endOffset
      ? await historyOf(context, partition, stored, start)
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

async function historyOf(
  context: TieringContext,
  partition: Partition,
  { last, epochs }: StoredLog,
  start: number,
): Promise<RemoteHistory> {
  const catalog = context.metadata.known(last)
  const offset = last.endOffset + 1
  const known = doubts.get(partition)
  const part = { log: catalog, epochs, logStartOffset: start }
  // A restore begins without the last snapshot only with --accept-loss.
  const isRestoring = notesIn(context.cluster.image()).has(RESTORING_NOTE)
  const snapshot =
    isRestoring || (known?.offset === offset && known.isAccepted)
      ? (await producersAfter(context, part, last)).snapshot
      : await allProducersAfter(context, part, last)
  if (snapshot === undefined) {
    if (known?.offset !== offset) doubts.set(partition, { offset, isAccepted: false })
    const command = `${clusterCommands().giveUpStored(partition.topic)} --execute`
    throw unavailable(
      `at offset ${offset} ${DOUBT_REASON}: put the lost objects back, or accept that with "${command}"`,
    )
  }
  const [first] = piecesFrom(catalog, epochs, start)
  return { logStartOffset: first?.start ?? start, offset, epochs, producerSnapshot: snapshot }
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
