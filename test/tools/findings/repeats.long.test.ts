import kafkajs, { type Kafka } from 'kafkajs'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { FindingLines } from '../../../src/entry/process/narrator/finding-lines.ts'
import type { TestControls } from '../../../src/tools/controls/controls.ts'
import { examine } from '../../../src/tools/findings/examine.ts'
import type { ProducedRecord } from '../../../src/tools/local-cluster/types.ts'
import { joined } from '../../api/group-harness.ts'
import { TestBroker } from '../../api/harness.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import {
  committer,
  connect,
  consume,
  doctor,
  KEEP_SESSIONS,
  kindsOf,
  onlyFinding,
  producerOf,
  send,
  values,
} from './setup.ts'

const KEY = 'odradek.findings.repeats.enable'

/** Runs a consumer until it crashes at the value `oops`, as one that parses JSON does. */
async function crash(t: Test, kafka: Kafka): Promise<void> {
  const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => JSON.parse(String(message.value))
  const consumer = await consume(t, kafka, 'orders', { eachMessage })
  await new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve))
}

/** Runs a consumer until it has handled all records, as between two saves. */
async function work(t: Test, kafka: Kafka, broker: TestControls): Promise<void> {
  const consumer = await consume(t, kafka, 'orders')
  await broker.waitForNoLag('billing')
  await consumer.disconnect()
}

t.test('a consumer that crashes at one record for the third time is named at once, with the record', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['1', '2', { key: 'k', value: 'oops' }, '4'])
  for (const _ of [1, 2]) await crash(t, kafka)
  t.same(await kindsOf(broker), [])
  await crash(t, kafka)
  t.match(await onlyFinding(t, broker), {
    kind: 'group-stuck',
    summary: 'Group billing keeps coming back to offset 2 of orders-0.',
    evidence: [/gone without committing it 3 times/, 'That record has the key "k" and the value "oops".'],
    advice: /reset-offsets billing --topic orders:0 --to-offset 3 --execute -b \S+$/,
  })
})

t.test(
  'the log and the JSON of doctor name a command in place of the record, which the text of doctor shows',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: { seed: [{ key: 'ann', value: 'card 4111' }] } })
    for (const _ of [1, 2, 3]) await crash(t, kafka)
    t.match((await doctor(broker.bootstrapServers)).stdout, 'the key "ann" and the value "card 4111"')
    const report = await examine(await connect(t, broker.port))
    const lines = new FindingLines()
    const logged = [0, 1].flatMap((nowMs) => lines.take(report, nowMs)).map(({ text }) => text)
    for (const text of [logged.join(), (await doctor(broker.bootstrapServers, '--json')).stdout]) {
      t.match(text, /offset 0 of orders-0.*odradek consume orders:0 --offset 0 --max-messages 1/)
      t.notMatch(text, /\bann\b|card/)
    }
  },
)

t.test('a crash loop at the first record of a group is named too, after any number of looks', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['oops'] } })
  for (const _ of [1, 2, 3]) await crash(t, kafka)
  await runCommand(['consume', 'orders', '--exit', '-b', broker.bootstrapServers])
  t.match(await onlyFinding(t, broker), {
    summary: 'Group billing keeps coming back to offset 0 of orders-0.',
    offset: 0,
  })
})

t.test('a consumer that leaves when its handler takes too long is never told to skip its record', async (t) => {
  const test = await TestBroker.start(t, { topics: { orders: { seed: ['1'] } } })
  const groupId = 'billing'
  const assignment = kafkajs.AssignerProtocol.MemberAssignment.encode({
    version: 0,
    assignment: { orders: [0] },
    userData: Buffer.alloc(0),
  })
  let memberId = ''
  for (const _ of [1, 2, 3]) {
    memberId = (await joined(test, groupId, test.wire, {}, assignment)).memberId
    await test.fetch('orders', 0, 0)
    await test.send(API_KEY.LEAVE_GROUP, 1, { groupId, memberId, members: [] })
  }
  t.match(await doctor(test.broker.bootstrapServers), {
    code: 0,
    stdout: /^Undecided:.*exceeds sessionTimeout: see its log\.$/ms,
  })
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
  await test.send(API_KEY.OFFSET_COMMIT, 2, { groupId, memberId, generationIdOrMemberEpoch: 1, topics })
  t.match(await onlyFinding(t, test.broker), {
    kind: 'group-rebalancing',
    advice: /longer than sessionTimeout.*at a time\.$/,
  })
})

t.test('a group that reads all records at each start, and never commits, is only undecided', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['1'] } })
  for (const _ of [1, 2, 3]) {
    const consumer = await consume(t, kafka, 'orders', { autoCommit: false })
    await new Promise((resolve) => consumer.on(consumer.events.END_BATCH_PROCESS, resolve))
    await new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve))
    await consumer.disconnect()
  }
  t.match(await doctor(broker.bootstrapServers), { code: 0, stdout: /^Undecided:\n.*offset 0 of orders-0.*3 times/ })
})

t.test('a new group whose consumer has ended at its first record is undecided as soon as its lag grows', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['oops'] } })
  await crash(t, kafka)
  await broker.produce('orders', ['2'])
  const stdout = /^Undecided:\n {2}- The last member of group billing left .* offset 0 of orders-0.*"oops"/
  t.match(await doctor(broker.bootstrapServers), { code: 0, stdout })
  const consumer = await consume(t, kafka, 'orders', { fromBeginning: false })
  await new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve))
  t.match((await doctor(broker.bootstrapServers)).stdout, /missed 1 record.*has begun again at the end.*"oops"/s)
})

for (const codec of ['snappy', 'lz4', 'zstd'])
  t.test(`a kafkajs consumer that has ended at a batch with ${codec} is told of the codec`, async (t) => {
    const { broker, kafka } = await start(t, { orders: { config: { 'compression.type': codec } } })
    await send(await producerOf(t, kafka), 'orders', { value: '1' })
    await crash(t, kafka)
    t.match((await doctor(broker.bootstrapServers)).stdout, `with ${codec} compression, which kafkajs reads only`)
  })

/** Runs a consumer that commits the offset of each record plus `step`, until it has handled the one at `last`. */
async function commitEach(t: Test, kafka: Kafka, step: number, last: number): Promise<void> {
  let handled = -1
  const consumer = await consume(t, kafka, 'orders', {
    autoCommit: false,
    async eachMessage({ topic, partition, message }) {
      await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + step) }])
      handled = Number(message.offset)
    },
  })
  await until(() => handled === last)
  await consumer.disconnect()
}

t.test('a consumer that commits the offset of its record is told to add 1, with or without new records', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(3) } })
  const expected = { kind: 'group-stuck', severity: 'warning', advice: /^Commit the offset plus 1/ }
  for (const _ of [1, 2, 3, 4]) await commitEach(t, kafka, 0, 2)
  t.match(await onlyFinding(t, broker), expected)
  await broker.produce('orders', values(2))
  await commitEach(t, kafka, 0, 4)
  t.match(await onlyFinding(t, broker), expected)
  await commitEach(t, kafka, 1, 4)
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
})

t.test('a consumer that crashes at the last record is not told to add 1', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['1', 'oops'] } })
  for (const _ of [1, 2, 3]) await crash(t, kafka)
  t.match(await onlyFinding(t, broker), { severity: 'error', summary: /keeps coming back to offset 1/ })
})

t.test('a crashing group is told apart from a healthy one with the same client id', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['1', 'oops', '3'] } })
  await consume(t, kafka, 'orders', { groupId: 'audit' })
  for (const _ of [1, 2, 3]) await crash(t, kafka)
  t.match(await onlyFinding(t, broker), { groupId: 'billing', evidence: [/3 times/, /oops/] })
})

t.test('a consumer that has ended at a record is undecided as soon as its lag grows', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['1', 'oops'])
  await crash(t, kafka)
  await broker.produce('orders', ['3'])
  const { code, stdout } = await doctor(broker.bootstrapServers)
  t.equal(code, 0)
  t.match(stdout, /^Undecided:\n {2}- The last member of group billing left .* offset 1 of orders-0.*"oops"/)
})

t.test('a healthy consumer that is restarted often, and stopped while records come, is not named', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['1'])
  for (const _ of [1, 2, 3, 4]) await work(t, kafka, broker)
  await broker.produce('orders', ['2', '3'])
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
  let handled = 0
  await consume(t, kafka, 'orders', { autoCommit: false, eachMessage: async () => void handled++ })
  await until(() => handled === 2)
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n', 'nor before its next commit')
})

/** Runs a consumer that commits each record, and stops after `count` of them. `meanwhile` runs before it leaves. */
async function take(t: Test, kafka: Kafka, count: number, meanwhile = async () => {}): Promise<void> {
  let left = count
  const consumer = await consume(t, kafka, 'orders', {
    autoCommit: false,
    async eachMessage({ topic, partition, message }) {
      if (left === 0) return
      await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }])
      left--
    },
  })
  await until(() => left === 0)
  await meanwhile()
  await consumer.disconnect()
}

for (const partitions of [1, 3])
  t.test(
    `a consumer that takes a part of its backlog in each run is not named: ${partitions} partitions`,
    async (t) => {
      const { broker, kafka } = await start(t, { orders: partitions })
      const value = 'x'.repeat(10_000)
      // These batches are more than one fetch brings.
      for (let at = 0; at < 15; at++)
        await broker.produce('orders', Array(10).fill({ partition: at % partitions, value }))
      const look = async () => void t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
      for (const _ of [1, 2, 3, 4, 5]) await take(t, kafka, 5, look).then(look)
    },
  )

t.test('a consumer that finishes exactly one partition in each run gets no finding', async (t) => {
  const { broker, kafka } = await start(t, { orders: 5 })
  await broker.produce(
    'orders',
    [0, 1, 2, 3, 4].map((partition) => ({ partition, value: '1' })),
  )
  for (const _ of [1, 2, 3, 4]) await take(t, kafka, 1).then(async () => t.same(await kindsOf(broker), []))
})

t.test('a crash loop that follows healthy runs is named with its own offset and count', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['1', '2', '3', 'oops', '5'] } })
  for (const _ of [1, 2]) await take(t, kafka, 1)
  for (const _ of [1, 2, 3]) await crash(t, kafka)
  t.match(await onlyFinding(t, broker), { summary: /coming back to offset 3/, evidence: [/ 3 times/, /oops/] })
})

t.test('a crash loop gets the command to skip only when its group commits in no other partition', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 })
  await broker.produce(
    'orders',
    ['oops', '2'].map((value) => ({ partition: 0, value })),
  )
  for (const _ of [1, 2, 3, 4]) {
    const [{ offset }] = (await broker.produce('orders', [{ partition: 1, value: '1' }])) as [ProducedRecord]
    const consumer = await consume(t, kafka, 'orders', { autoCommit: false })
    await new Promise((resolve) => consumer.on(consumer.events.END_BATCH_PROCESS, resolve))
    const commits = [0, offset + 1].map((at, partition) => ({ topic: 'orders', partition, offset: String(at) }))
    await consumer.commitOffsets(commits)
    await consumer.disconnect()
  }
  t.match(await onlyFinding(t, broker), {
    summary: /offset 0 of orders-0/,
    advice: /or it has paused the partition: see its log\. "[^"]+" shows the record\.$/,
  })
  for (const _ of [1, 2]) await crash(t, kafka)
  t.match(await onlyFinding(t, broker), { advice: /--topic orders:0 --to-offset 1 / })
})

for (const profile of ['development', 'production'] as const)
  t.test(`in ${profile}, a record that has waited for 10 minutes is skipped only if no commit moves`, async (t) => {
    const { broker, kafka } = await start(t, { orders: 2 }, { profile })
    await broker.produce(
      'orders',
      [0, 0, 1, 1].map((partition) => ({ partition, value: 'x' })),
    )
    const commit = await committer(t, broker, kafka)
    await commit(1, 0)
    await commit(1, 1)
    await broker.clock.advance('6m', KEEP_SESSIONS)
    await commit(2, 1)
    await broker.clock.advance('6m', KEEP_SESSIONS)
    const { advice } = await onlyFinding(t, broker)
    t.match(advice, /^The group commits in other partitions.*shows the record\.$/)
    await broker.clock.advance('6m', KEEP_SESSIONS)
    t.match(await onlyFinding(t, broker), { advice: /To skip offset.*reset-offsets/ })
  })

for (const [profile, config, kinds] of [
  ['production', {}, []],
  ['production', { [KEY]: true }, ['group-stuck']],
  ['development', { [KEY]: false }, []],
] as const)
  t.test(`in ${profile} with ${JSON.stringify(config)}, repeats name ${kinds.length} consumers`, async (t) => {
    const { broker, kafka } = await start(t, { orders: {} }, { profile, config })
    await broker.produce('orders', ['1', 'oops'])
    for (const _ of [1, 2, 3]) await crash(t, kafka)
    t.same(await kindsOf(broker), kinds)
  })
