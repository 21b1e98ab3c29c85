import { ErrorCode } from '../../../protocol/errors.ts'
import { nextInt32 } from '../../../protocol/records/integers.ts'
import type { ShareRecord } from '../../../protocol/share/index.ts'
import { STATE_RANGES, STATE_TOO_LARGE } from '../../../protocol/share/limits.ts'
import {
  NO_START_OFFSET,
  NO_STATE,
  type Progress,
  type ShareKey,
  type StateRequests,
  type StateResult,
  stateResult,
} from '../../../protocol/share/state.ts'
import type { Outcome } from '../runtime/ports.ts'
import { type ShareShard, type StoredState, snapshotRecord } from './share-shard.ts'
import { applyBatches, combineBatches } from './state-batches.ts'

type StateOutcome = Outcome<ShareRecord, StateResult>
type Operations = {
  readonly [Name in keyof StateRequests]: (
    shard: ShareShard,
    key: ShareKey,
    request: StateRequests[Name],
  ) => StateOutcome
}

const DONE = stateResult(ErrorCode.NONE)

const refused = (response: StateResult): StateOutcome => ({ records: [], response })

const invalid = (message: string): StateResult => stateResult(ErrorCode.INVALID_REQUEST, message)

const uninitialized = (operation: string): StateOutcome =>
  refused(invalid(`${operation} operation on uninitialized share partition not allowed.`))

/**
 * Implements the five share state APIs for one share partition. Two epochs protect the stored state. The leader epoch
 * fences brokers that no longer lead the topic partition. The state epoch fences a partition leader that has not seen a
 * reset of the share group's offsets. The error messages match those of Apache Kafka.
 */
export const OPERATIONS: Operations = {
  initialize(shard, key, { stateEpoch, startOffset }) {
    const old = shard.get(key)
    const problem = negative(key, { stateEpoch }) ?? fenced(old, { stateEpoch }) ?? unknown(shard, key)
    if (problem) return refused(problem)
    // A repeated request must not erase later progress. Apache Kafka 4.4 resets to another offset in the same epoch.
    const isRepeated =
      old?.value.stateEpoch === stateEpoch && [NO_START_OFFSET, old.value.startOffset].includes(startOffset)
    if (isRepeated) return { records: [], response: DONE }
    const nowMs = shard.env.nowMs()
    const record = snapshotRecord(key, {
      snapshotEpoch: old ? nextInt32(old.value.snapshotEpoch) : 0,
      stateEpoch,
      leaderEpoch: 0,
      startOffset,
      deliveryCompleteCount: startOffset === NO_START_OFFSET ? -1 : 0,
      createTimestamp: nowMs,
      writeTimestamp: nowMs,
      stateBatches: [],
    })
    return { records: [record], response: DONE }
  },

  read(shard, key, { leaderEpoch }) {
    const old = shard.get(key)
    const problem = negative(key, { leaderEpoch }) ?? (old && (fenced(old, { leaderEpoch }) ?? unknown(shard, key)))
    if (problem) return refused(problem)
    if (!old) return uninitialized('Read')
    const response = { ...DONE, ...old.value }
    if (leaderEpoch === old.newestLeaderEpoch) return { records: [], response }
    return { records: [updateRecord(shard, old, { ...old.value, stateBatches: [] }, leaderEpoch)], response }
  },

  write(shard, key, request) {
    const old = shard.get(key)
    const problem =
      negative(key, request) ?? (old && (fenced(old, request) ?? unknown(shard, key) ?? tooLarge(shard, old, request)))
    if (problem) return refused(problem)
    if (!old) return uninitialized('Write')
    return { records: [updateRecord(shard, old, request, old.value.leaderEpoch)], response: DONE }
  },

  delete(shard, key) {
    const problem = negative(key, {}) ?? unknown(shard, key)
    if (problem) return refused(problem)
    return { records: shard.get(key) ? [snapshotRecord(key, null)] : [], response: DONE }
  },

  summarize(shard, key) {
    const response = negative(key, {}) ?? unknown(shard, key) ?? { ...NO_STATE, ...shard.get(key)?.value }
    return { records: [], response }
  },
}

interface Epochs {
  readonly leaderEpoch?: number
  readonly stateEpoch?: number
}

function negative({ partition }: ShareKey, { leaderEpoch = 0, stateEpoch = 0 }: Epochs): StateResult | undefined {
  const what = partition < 0 ? 'partition id' : leaderEpoch < 0 ? 'leader epoch' : stateEpoch < 0 && 'state epoch'
  return what ? invalid(`The ${what} cannot be a negative number.`) : undefined
}

function fenced(old: StoredState | undefined, { leaderEpoch, stateEpoch }: Epochs): StateResult | undefined {
  if (!old) return undefined
  if (leaderEpoch !== undefined && leaderEpoch < old.newestLeaderEpoch)
    return stateResult(ErrorCode.FENCED_LEADER_EPOCH)
  if (stateEpoch !== undefined && stateEpoch < old.value.stateEpoch) return stateResult(ErrorCode.FENCED_STATE_EPOCH)
  return undefined
}

const unknown = ({ env }: ShareShard, key: ShareKey): StateResult | undefined =>
  env.hasPartition(key) ? undefined : stateResult(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)

/**
 * Refuses a write that would leave a share partition with too many state batches. The error code is
 * UNKNOWN_SERVER_ERROR, which Apache Kafka also returns for an oversized write.
 */
function tooLarge({ env }: ShareShard, { value }: StoredState, change: Progress): StateResult | undefined {
  const { ofPartition, ofBroker, guaranteed } = STATE_RANGES
  const count = value.stateBatches.length
  // A cheap upper bound on the number of state batches after the write. Overlapping batches are split into pieces that
  // do not overlap, which at most doubles their number.
  const most = 2 * (count + change.stateBatches.length)
  if (most <= guaranteed) return undefined
  const limit = Math.max(guaranteed, Math.min(ofPartition, ofBroker - env.storedBatches() + count))
  // `most` is an upper bound on the number of state batches. If that bound is within the limit, the expensive exact
  // count is not needed.
  if (most <= limit) return undefined
  const startOffset = Math.max(change.startOffset, value.startOffset)
  if (applyBatches(value.stateBatches, change.stateBatches, startOffset).length <= Math.max(limit, count))
    return undefined
  return stateResult(ErrorCode.UNKNOWN_SERVER_ERROR, STATE_TOO_LARGE)
}

/**
 * Builds the record that stores `change`: usually a ShareUpdate, but a full snapshot after a configured number of
 * updates. The start offset never moves backwards, even if writes arrive out of order.
 */
function updateRecord({ env }: ShareShard, old: StoredState, change: Progress, leaderEpoch: number): ShareRecord {
  const { key, value } = old
  const startOffset = Math.max(change.startOffset, value.startOffset)
  const counts = [change, value].map((one) => (one.startOffset === startOffset ? one.deliveryCompleteCount : -1))
  const fields = { leaderEpoch, startOffset, deliveryCompleteCount: Math.max(...counts) }
  if (old.updates < env.config['share.coordinator.snapshot.update.records.per.snapshot']) {
    const stateBatches = combineBatches(change.stateBatches, startOffset)
    const update = { ...fields, snapshotEpoch: value.snapshotEpoch, stateBatches }
    return { type: 'ShareUpdate', key, version: 0, value: update }
  }
  const nowMs = env.nowMs()
  return snapshotRecord(key, {
    ...fields,
    snapshotEpoch: nextInt32(value.snapshotEpoch),
    stateEpoch: value.stateEpoch,
    createTimestamp: nowMs,
    writeTimestamp: nowMs,
    stateBatches: applyBatches(value.stateBatches, change.stateBatches, startOffset),
  })
}
