// Where the two consumers begin, what they commit, and when they may call a topic read.
import t from 'tap'
import { ConsumerProtocolSubscription } from '../../../../protocol/group/consumer-protocol-subscription.ts'
import { Writer } from '../../../../protocol/wire/writer.ts'
import { connect } from '../../../../src/entry/library/connect.ts'
import { assignRanges, encodeSubscription } from '../../../../src/tools/client/assignor.ts'
import { partitionsOf } from '../../../../src/tools/client/consumer-protocol.ts'
import { valuesOf } from '../../../tools/controls/setup.ts'
import { brokerFor } from '../setup.ts'

const CONSOLE = 'kafka-console-consumer --topic a --group g'

for (const [first, second] of [
  [`${CONSOLE} --timeout-ms 1`, `${CONSOLE} --timeout-ms 1000 --max-messages 3`],
  ['consume a --group g --offset end --exit', 'consume a --group g --offset end --exit'],
] as const)
  t.test(`the second run of ${first} prints what was written since the first`, async (t) => {
    const { broker, run } = await brokerFor(t, { a: 3 })
    await broker.produce('a', [{ partition: 0, value: 'old' }])
    t.match(await run(first), { code: 0, stdout: /^$/ })
    await run('produce a', 'x\nx\nx')
    t.match(await run(second), { code: 0, stdout: /^x\nx\nx\n$/ })
  })

t.test('a member with enable.auto.commit=false commits no position', async (t) => {
  const { faults, run } = await brokerFor(t, { a: 1 })
  const commits = faults.delay('OffsetCommit', 1)
  t.match(await run(`${CONSOLE} --timeout-ms 1 --command-property enable.auto.commit=false`), { code: 0 })
  t.equal(commits.hits, 0)
})

t.test('an offset beyond the end of a partition counts as none', async (t) => {
  const { broker, kafka, run } = await brokerFor(t, { a: 1 })
  await broker.produce('a', ['x', 'y'])
  const admin = kafka.admin()
  t.teardown(() => admin.disconnect())
  await admin.setOffsets({ groupId: 'g', topic: 'a', partitions: [{ partition: 0, offset: '9' }] })
  t.match(await run('consume a --group g --exit'), { code: 0, stdout: /^x\ny\n$/, stderr: /ends before offset 9/ })
})

t.test('the console consumer follows auto.offset.reset when its offset is out of range', async (t) => {
  const { broker, faults, run } = await brokerFor(t, { a: 1 })
  await broker.produce('a', ['1', '2'])
  const second = faults.delay('OffsetCommit', 1).hit(2)
  const result = run(`${CONSOLE} --from-beginning --max-messages 3`)
  await second
  faults.error('Fetch', 'OFFSET_OUT_OF_RANGE', { times: 1 })
  t.match(await result, { code: 0, stdout: /^1\n2\n1\n$/, stderr: /continuing from offset 0/ })
})

t.test('as the leader of a cooperative group, a member assigns no partition that another still reads', async (t) => {
  const writer = new Writer()
  ConsumerProtocolSubscription.encode(writer, 1, {
    topics: ['a'],
    ownedPartitions: [{ topic: 'a', partitions: [1, 2] }],
  })
  const members = [
    { memberId: 'one', metadata: Buffer.concat([Buffer.from([0, 1]), ...writer.finish()]) },
    { memberId: 'two', metadata: encodeSubscription(['a']) },
  ]
  const assigned = (isCooperative: boolean) =>
    assignRanges(members, new Map([['a', [0, 1, 2, 3]]]), isCooperative).map(({ assignment }) =>
      partitionsOf({ memberAssignment: assignment }).map(({ partition }) => partition),
    )
  t.same(assigned(true), [[0, 1], [3]])
  t.same(assigned(false), [
    [0, 1],
    [2, 3],
  ])
})

t.test('behind an open transaction', async (t) => {
  const { broker, kafka, run } = await brokerFor(t, { a: 1 }, { controls: 0, console: true })
  const producer = kafka.producer({ transactionalId: 'billing' })
  t.teardown(() => producer.disconnect())
  await producer.connect()
  await run('produce a -K =', 'lamp=1\ndesk=1')
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'a', messages: [{ key: 'sofa', value: '9' }] })
  const latest = { latest: true }

  t.test('latest does not wait while no committed record lies there', async (t) => {
    t.match(await run('consume a --latest -K ='), { code: 0, stdout: /^lamp=1\ndesk=1\n$/ })
    t.same(valuesOf(await broker.messages('a', latest)), ['1', '1'])
  })

  t.test('latest fails at its time limit, and names the transaction', async (t) => {
    await run('produce a -K = -Z', 'lamp=2\ndesk=')
    const named = /the open transaction of billing holds back the records of a-0 from offset 2/
    t.match(await run('consume a --latest --timeout 1s'), { code: 1, stdout: /^$/, stderr: named })
    for (const controls of [broker, connect(broker.controlsUrl)])
      await t.rejects(controls.waitForMessages('a', 1, { latest: true, timeoutMs: 50 }), named)
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' }
    t.match(await (await fetch(`${broker.consoleUrl}/api/topics/a/latest`, request)).json(), { heldBack: [named] })
    t.same(valuesOf(await broker.messages('a')), ['1', '1'], 'a plain read is that of a consumer')
  })

  t.test('a group that has read there does not go back', async (t) => {
    await run('consume a --group g --exit')
    t.match(await run('consume a --group g --exit --read-committed'), { code: 0, stdout: /^$/ })
    t.match(await run('consume a --group g --exit'), { code: 0, stdout: /^$/ })
  })

  t.test('latest has the new state once the transaction has ended', async (t) => {
    const polls = broker.faults.delay('ListOffsets', 1).hit(8)
    const [printed, read] = [run('consume a --latest -K ='), broker.messages('a', latest)]
    await polls
    await transaction.abort()
    t.match(await printed, { code: 0, stdout: /^lamp=2\n$/ })
    t.same(valuesOf(await read), ['2'])
  })
})
