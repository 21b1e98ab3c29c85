import { setImmediate } from 'node:timers/promises'
import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ACKNOWLEDGE_TYPE, NO_STATE, type StateResult, stateResult } from '../../../protocol/share/state.ts'
import type { ShareSettings } from '../../../src/replica/share/ports.ts'
import { SharePartition } from '../../../src/replica/share/share-partition.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { batch } from '../world.ts'
import { shareGroup } from './harness.ts'

const SETTINGS = { maxLocks: 100, start: 'earliest', lockMs: 1000, mayRenew: true } as ShareSettings
const STORED = { ...NO_STATE, stateEpoch: 1, startOffset: 0 }

/**
 * Returns a share partition whose log has ten records. The share partition has already loaded the state `stored` from
 * its share coordinator.
 */
async function load(stored: StateResult | Promise<StateResult>) {
  const seen = { warnings: [] as string[], wakes: 0, answerSummary: (_summary: StateResult) => {} }
  const time = new ManualTime()
  const context = {
    clock: time,
    timers: time,
    counters: { acknowledged: [] },
    states: {
      read: async () => stored,
      summarize: () => new Promise((resolve) => Object.assign(seen, { answerSummary: resolve })),
    },
    replicas: { fetches: { check: () => seen.wakes++ } },
    logger: { warn: (text: string) => seen.warnings.push(text) },
    settingsOf: () => SETTINGS,
  }
  const partition = {
    topic: 'jobs',
    index: 0,
    highWatermark: 10,
    log: { logStartOffset: 0 },
    check: () => ErrorCode.NONE,
  }
  const share = new SharePartition(context as never, 'workers', partition as never, { onIdle() {}, runCount: () => 0 })
  await setImmediate()
  return { share, seen, time }
}

t.test('a share partition that is still loading has metrics of zero, and delivers nothing', async (t) => {
  const { share } = await load(new Promise(() => {}))
  t.strictSame([share.inFlightCount, share.runCount, share.nextRead(5, SETTINGS)], [0, 0, undefined])
})

t.test('without a share coordinator, fetches get an error that the Java client retries', async (t) => {
  const { share, seen } = await load(stateResult(ErrorCode.COORDINATOR_NOT_AVAILABLE))
  t.equal(share.ended?.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  t.same(seen.warnings, ['share group workers cannot read jobs-0: no share coordinator answers'])
})

t.test(
  "a share partition delivers no records while verify() is checking for a reset of the share group's offsets",
  async (t) => {
    const { share, seen } = await load(STORED)
    const verify = async (stateEpoch: number) => {
      const verified = share.verify()
      t.equal(share.nextRead(5, SETTINGS), undefined)
      seen.wakes = 0
      seen.answerSummary({ ...STORED, stateEpoch })
      await verified
      t.equal(seen.wakes, 1, 'waiting fetches go on')
      return share.nextRead(5, SETTINGS)
    }
    t.same(await verify(1), { offset: 0, count: 5 })
    t.equal(await verify(2), undefined)
  },
)

t.test('a lock that is renewed after the lock duration was lowered ends by the new duration', async (t) => {
  const { share, time } = await load(STORED)
  const range = { firstOffset: 0, lastOffset: 0 }
  const demand = { memberId: 'a', maxRecords: 1, batchSize: 1, isStrict: false }
  share.acquire(0, [{ ...range, isAborted: false }], demand, { ...SETTINGS, lockMs: 30_000 })
  t.equal(await share.acknowledge('a', [{ ...range, acknowledgeTypes: [ACKNOWLEDGE_TYPE.RENEW] }]), undefined)
  t.equal(time.nextMs! - time.monotonicMs(), SETTINGS.lockMs)
})

t.test('a group that starts at the latest offset gets no record until that offset is stored', async (t) => {
  const { w, coordinator, fetch } = await shareGroup({ start: 'latest' })
  coordinator.errorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE
  t.strictSame(await fetch(), [ErrorCode.NOT_LEADER_OR_FOLLOWER])
  coordinator.errorCode = ErrorCode.NONE
  await fetch()
  await w.produce(batch(['a']))
  t.strictSame([await fetch(), coordinator.writes.map(({ startOffset }) => startOffset)], [['3-3'], [3, 3]])
})

t.test('a new leader chooses no start offset until it knows the latest offset', async (t) => {
  const { w, coordinator, fetch } = await shareGroup({ start: 'latest' })
  w.change('t', 0, { isr: [1, 2] })
  await w.produce(batch(['a']))
  w.change('t', 0, { leader: 1 })
  t.strictSame([await fetch(), coordinator.writes], [[ErrorCode.NOT_LEADER_OR_FOLLOWER], []])
})

t.test('a share partition that ends while it loads stores no start offset', async (t) => {
  const { w, coordinator, fetch } = await shareGroup({ start: 'latest' })
  const fetched = fetch()
  w.change('t', 0, { leader: 1 })
  t.strictSame([await fetched, coordinator.writes], [[ErrorCode.NOT_LEADER_OR_FOLLOWER], []])
})

t.test('an acknowledgement that is not stored fails, and outdated state is loaded again', async (t) => {
  const cases = [
    [ErrorCode.FENCED_STATE_EPOCH, ErrorCode.NOT_LEADER_OR_FOLLOWER, '0-2'],
    [ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.NOT_LEADER_OR_FOLLOWER, '0-2'],
    [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, '0-2'],
    [ErrorCode.INVALID_REQUEST, ErrorCode.UNKNOWN_SERVER_ERROR, '0-2'],
    [ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE, ''],
  ] as const
  for (const [errorCode, ...expected] of cases) {
    const { coordinator, fetch, acknowledge } = await shareGroup()
    await fetch()
    coordinator.errorCode = errorCode
    t.strictSame([await acknowledge(ACKNOWLEDGE_TYPE.ACCEPT), ...(await fetch())], expected)
  }
})

t.test('the state of an earlier leader epoch stores no acknowledgement, expired lock or release', async (t) => {
  const { w, coordinator, shares, session, fetch, acknowledge } = await shareGroup()
  await fetch()
  w.change('t', 0, { leader: 1 })
  t.equal(await acknowledge(ACKNOWLEDGE_TYPE.ACCEPT), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  await w.time.run(2000)
  await shares.sessions.close(session)
  t.strictSame(coordinator.writes, [])
  w.change('t', 0, { leader: 2 })
  t.equal(await acknowledge(ACKNOWLEDGE_TYPE.ACCEPT), ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

t.test('a share partition that is still loading accepts no acknowledgement', async (t) => {
  const { share } = await load(new Promise(() => {}))
  const failure = await share.acknowledge('a', [
    { firstOffset: 0, lastOffset: 0, acknowledgeTypes: [ACKNOWLEDGE_TYPE.ACCEPT] },
  ])
  t.equal(failure?.errorCode, ErrorCode.INVALID_RECORD_STATE)
})

t.test('an unsent response unlocks only the records that its member still holds, and once', async (t) => {
  const { share } = await load(STORED)
  const range = { firstOffset: 0, lastOffset: 0, deliveryCount: 1 }
  const acquire = () =>
    share.acquire(
      0,
      [{ ...range, isAborted: false }],
      { memberId: 'a', maxRecords: 1, batchSize: 1, isStrict: false },
      SETTINGS,
    )
  acquire()
  share.unacquire('b', [range])
  t.strictSame(acquire(), [])
  share.unacquire('a', [range, range])
  t.strictSame(acquire(), [range])
})
