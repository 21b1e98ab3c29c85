import { ErrorCode } from '../../../protocol/errors.ts'
import { NO_STATE, type Progress, stateResult } from '../../../protocol/share/state.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { ShareContext, ShareSettings } from '../../../src/replica/share/ports.ts'
import type { ShareFetchOptions } from '../../../src/replica/share/share-fetch.ts'
import { SharePartitions, type ShareSession } from '../../../src/replica/share/share-partitions.ts'
import { batchOf, World } from '../world.ts'

const SETTINGS: ShareSettings = {
  lockMs: 1000,
  maxLocks: 100,
  deliveryLimit: 5,
  mayRenew: true,
  isReadCommitted: false,
  start: 'earliest',
  deadLetterTopic: '',
  copiesDeadLetters: true,
}
const FETCH: ShareFetchOptions = {
  maxWaitMs: 10,
  minBytes: 1,
  maxBytes: 10_000,
  maxRecords: 100,
  batchSize: 100,
  isStrict: false,
}

/** Returns a member of a share group on topic t. Each partition has three batches of 100 bytes, with one record each. */
export async function shareGroup(settings: Partial<ShareSettings> = {}, partitions = 1) {
  const w = await World.start()
  w.createTopic('t', { partitions, replicas: [1, 2], isr: [1] })
  const ids = Array.from({ length: partitions }, (_, partition) => ({
    topicId: w.idOf('t'),
    partition,
    isUnreported: false,
  }))
  for (const { partition } of ids) for (let i = 0; i < 3; i++) await w.produce(batchOf(100), { partition })
  /** The writes that the share coordinator has got, and its answer to the next ones. */
  const coordinator = { writes: [] as Progress[], errorCode: ErrorCode.NONE as ErrorCode }
  const deadLetters: Buffer[] = []
  const context: ShareContext = {
    replicas: w.replicas,
    clock: w.time,
    timers: w.time,
    logger: silentLogger,
    counters: { acknowledged: [], expiredLocks: 0, deadLetters: 0, failedDeadLetters: 0 },
    settingsOf: () => ({ ...SETTINGS, ...settings }),
    deadLetters: { prepare: async () => 700, produce: async (_topic, _index, bytes) => void deadLetters.push(bytes) },
    states: {
      read: async () => NO_STATE,
      summarize: async () => NO_STATE,
      write: async (_key, progress) => {
        coordinator.writes.push(progress)
        return stateResult(coordinator.errorCode)
      },
    },
  }
  const shares = new SharePartitions(context, 10)
  const open = (memberId: string) => shares.sessions.open('g', memberId, {} as never) as ShareSession
  const session = open('a')
  /** Returns for each partition its error code, or the acquired ranges as in "0-2". */
  const fetch = async (options: Partial<ShareFetchOptions> = {}, by = session) => {
    const results = shares.fetch(by, ids, { ...FETCH, ...options })
    await w.time.run(FETCH.maxWaitMs)
    return (await results).map(
      ({ failure, acquiredRecords }) =>
        failure?.errorCode ?? acquiredRecords.map((range) => `${range.firstOffset}-${range.lastOffset}`).join(),
    )
  }
  const acknowledge = async (type: number, lastOffset = 2) => {
    const failure = await shares.acknowledge(
      session,
      ids[0]!,
      [{ firstOffset: 0, lastOffset, acknowledgeTypes: [type] }],
      false,
    )
    await w.time.settle()
    return failure?.errorCode
  }
  return { w, context, coordinator, deadLetters, shares, session, open, fetch, acknowledge }
}
