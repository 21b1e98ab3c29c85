import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { BrokerOptions } from '../../src/entry/library/start-broker.ts'
import type { Wire } from '../api/harness.ts'
import { until } from '../until.ts'
import { beginJoin, captureLog, JOINS, joinAlone, start } from './group/wire-members.ts'

const TIMEOUT_MS = 100
const config = {
  'group.min.session.timeout.ms': TIMEOUT_MS,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 20,
  ...Object.fromEntries(
    ['consumer', 'share', 'streams'].flatMap((type) => [
      [`group.${type}.session.timeout.ms`, TIMEOUT_MS],
      [`group.${type}.min.session.timeout.ms`, TIMEOUT_MS],
      [`group.${type}.heartbeat.interval.ms`, 10],
      [`group.${type}.min.heartbeat.interval.ms`, 10],
    ]),
  ),
}

/** Starts a broker with short timeouts, and a client of a library that gets no shortcut. */
async function startWithClient(t: Test, options: BrokerOptions) {
  const log = captureLog(t)
  const started = await start(t, { logLevel: 'info', ...options, config: { ...config, ...options.config } })
  const logged = (pattern: RegExp) => until(() => pattern.test(log()))
  return { ...started, log, logged, wire: await started.test.connect('home-made') }
}

/** On a busy machine the session may end before the rebalance does. */
const joinClassic = (wire: Wire) =>
  until(async () => {
    const member = await joinAlone(wire, null, TIMEOUT_MS)
    return (await wire.send(API_KEY.HEARTBEAT, 3, member)).errorCode === ErrorCode.NONE
  })

const KEPT = /kept a connected member that sent no heartbeat for 100 ms.*would have removed it now.*group=billing/
const EXPELLED = /removed a member from its group: sent no heartbeat for 100 ms/

for (const [type, join] of Object.entries({ classic: joinClassic, consumer: JOINS.consumer, streams: JOINS.streams })) {
  t.test(`a silent member of a ${type} group stays until the test's clock ends its session`, async (t) => {
    const { test, wire, members, logged } = await startWithClient(t, { breakpoints: true })
    await until(async () => (await join(wire, 'paused')) && (await members()).length === 1)
    await logged(KEPT)
    await test.broker.clock.advance('1m', { keepSessions: true })
    t.equal((await members()).length, 1)
    await test.broker.clock.advance('1m')
    await until(async () => (await members()).length === 0)
  })
}

t.test("a step of the test's clock that is shorter than the session does not end it", async (t) => {
  const { test, wire, members, log } = await startWithClient(t, { breakpoints: true })
  await JOINS.consumer(wire, 'paused')
  await test.broker.clock.advance(TIMEOUT_MS - 1)
  await until(() => KEPT.test(log()) || EXPELLED.test(log()))
  t.same(await members(), ['paused'])
})

t.test('a silent member goes when a rebalance needs it', async (t) => {
  const { test, wire, logged } = await startWithClient(t, { breakpoints: true })
  await joinClassic(wire)
  await logged(KEPT)
  t.match(await (await beginJoin(test)).joined, { errorCode: ErrorCode.NONE, members: { length: 1 } })
})

t.test('a silent member goes after it has disconnected, and is reported once', async (t) => {
  const { wire, members, end, log, logged } = await startWithClient(t, { breakpoints: true, profile: 'production' })
  await JOINS.consumer(wire, 'paused')
  await logged(KEPT)
  await end(wire)
  await until(async () => (await members()).length === 0)
  t.equal(log().match(/kept a connected/g)?.length, 1)
  t.notMatch(log(), /still connected/)
})

async function beginTransaction(wire: Wire) {
  const transactionalId = 'payments'
  await wire.send(API_KEY.FIND_COORDINATOR, 3, { key: transactionalId, keyType: 1 })
  const init = { transactionalId, transactionTimeoutMs: TIMEOUT_MS }
  const { producerId, producerEpoch } = await until(async () => {
    const answer = await wire.send(API_KEY.INIT_PRODUCER_ID, 1, init)
    return answer.errorCode === ErrorCode.NONE && answer
  })
  const producer = { transactionalId, producerId, producerEpoch }
  await wire.send(API_KEY.ADD_OFFSETS_TO_TXN, 1, { ...producer, groupId: 'billing' })
  return async () => (await wire.send(API_KEY.END_TXN, 2, { ...producer, committed: true })).errorCode
}

const KEPT_TRANSACTION = /kept the transaction.*timeout of 100 ms.*would have aborted it now.*payments/
const ABORTED = /aborted a transaction at its timeout/

t.test('a connected producer commits after its timeout', async (t) => {
  const { test, wire, logged } = await startWithClient(t, { breakpoints: true })
  const commit = await beginTransaction(wire)
  await logged(KEPT_TRANSACTION)
  await test.broker.clock.advance(TIMEOUT_MS - 1)
  t.equal(await commit(), ErrorCode.NONE)
})

t.test(
  "an overdue transaction ends with its producer's connection, the test's clock or the broker's limit",
  async (t) => {
    await t.test('connection', async (t) => {
      const { wire, end, logged } = await startWithClient(t, { breakpoints: true })
      await beginTransaction(wire)
      await logged(KEPT_TRANSACTION)
      await end(wire)
      await t.resolves(logged(ABORTED))
    })
    await t.test('clock', async (t) => {
      const { test, wire } = await startWithClient(t, { breakpoints: true })
      const commit = await beginTransaction(wire)
      await test.broker.clock.advance('1s')
      t.equal(await commit(), ErrorCode.PRODUCER_FENCED)
    })
    await t.test('limit', async (t) => {
      const { wire, logged } = await startWithClient(t, {
        breakpoints: true,
        config: { 'transaction.max.timeout.ms': 200 },
      })
      await beginTransaction(wire)
      await t.resolves(logged(ABORTED))
    })
  },
)

for (const profile of ['development', 'production'] as const) {
  t.test(`without the option, a silent client in ${profile} times out, and the log says so`, async (t) => {
    const { wire, log, logged } = await startWithClient(t, { profile })
    await JOINS.share(wire, 'paused')
    await beginTransaction(wire)
    await Promise.all([logged(EXPELLED), logged(ABORTED)])
    t.match(log(), /removed a member from its group.*It was still connected.*group=billing client=test member=paused/)
    t.equal(log().match(/start the broker with --breakpoints/g)?.length ?? 0, profile === 'development' ? 2 : 0)
  })
}
