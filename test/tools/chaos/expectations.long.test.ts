import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { LOAD_CLIENT_ID } from '../../../src/clients/identity.ts'
import type { ChaosOptions } from '../../../src/tools/chaos/controls.ts'
import { verdictText } from '../../../src/tools/chaos/report.ts'
import { shareOffsets } from '../../../src/tools/controls/share-groups.ts'
import { until } from '../../until.ts'
import { Scene } from './recorded-cluster.ts'

const INVOICES = { topic: 'invoices' }
const keyed = (keys: string) => [...keys].map((key) => ({ key: key === '-' ? null : key, value: '' }))
type Records = Parameters<Scene['controls']['produce']>[1]

/** Returns a function that judges these topics under some options, after a group has read all orders during a failure. */
async function pipeline(t: Test, topics: { orders: Records } & Record<string, Records>) {
  const scene = await Scene.open(t)
  for (const [topic, records] of Object.entries(topics)) await scene.controls.produce(topic, records)
  return async (options: ChaosOptions) => {
    scene.recordWith(options)
    scene.fail()
    await scene.consumeTo(topics.orders.length)
    const judgement = await scene.recorder.judge()
    return { ...judgement, summary: (await scene.summary()).join(), text: verdictText({ ...judgement, seed: 1 }) }
  }
}

t.test(
  'fewer outputs than inputs of a key are a note, a verdict with eachRecord, and no proof with a feed',
  async (t) => {
    const judged = await pipeline(t, { orders: keyed('abab'), invoices: keyed('aab') })
    const plain = await judged({})
    t.has(plain, { summary: '', provedNothing: false })
    t.match(plain.text, /orders:invoices lacks results for 1 input with a repeated key/)
    t.has(await judged({ eachRecord: true }), { summary: 'missing b@3', verdicts: [{ cause: null }] })
    const feed = [{ topic: 'orders' }]
    t.has(await judged({ feed }), { summary: '', provedNothing: true })
    t.has(await judged({ feed, eachRecord: false }), { summary: '', provedNothing: false })
  },
)

t.test('inputs without a key prove nothing, unless eachRecord counts them', async (t) => {
  const judged = await pipeline(t, { orders: keyed('---'), invoices: keyed('x-') })
  t.match(await judged({}), { provedNothing: true, text: /Not proved: 0 records of orders.*most inputs have no key/ })
  t.has(await judged({ eachRecord: true }), { summary: 'missing null@2', provedNothing: false })
})

t.test('outputs for input that came after the failures do not hide a loss with the same key', async (t) => {
  const scene = await Scene.open(t, { expect: true, eachRecord: true })
  await scene.send(['a', 'a'])
  scene.recorder.healed()
  await scene.send(['a'])
  await scene.send(['a', 'a'], INVOICES)
  await scene.consumeTo(3)
  t.same(await scene.summary(), ['missing a@2'])
})

t.test('any of several outputs will do, and an allowed verdict is listed apart', async (t) => {
  const judged = await pipeline(t, { orders: keyed('abc'), invoices: keyed('ac'), dlq: keyed('b') })
  const { summary, checks } = await judged({ expect: ['orders:invoices,dlq'] })
  t.equal(summary, '')
  t.equal(
    checks[0]!.text,
    'Checked: 3 records of orders, read by group billing through 1 of 1 failure: 2 in invoices, 1 in dlq.',
  )
  t.match(await judged({ allow: ['gave-up,missing'] }), {
    summary: /^$/,
    allowed: [{ count: 1 }],
    text: /Allowed \(missing\): 1 record/,
  })
  t.has(await judged({ allow: ['doubled'] }), { summary: 'missing b@1' })
})

t.test('an output with another key is matched by a header or a field', async (t) => {
  const [one, two, three] = ['9007199254740992', '9007199254740993', '3'] as const
  const order = (id: string) => ({ key: id, value: `{"id":${id}}`, headers: { trace: id } })
  const invoices = [{ key: 'ada', value: { order: { id: one } }, headers: { trace: one } }, { value: 'no JSON' }]
  const judged = await pipeline(t, { orders: [one, two, three].map(order), invoices, dlq: [order(three)] })
  for (const match of ['header:trace', 'key=field:order.id', 'field:id=field:order.id'])
    t.has(await judged({ expect: ['orders:invoices,dlq'], match }), { summary: `missing ${two}@1` }, match)
  t.match(await judged({ match: 'field:id' }), {
    summary: /^$/,
    provedNothing: true,
    text: /no output has the field id/,
  })
  t.has(await judged({ match: 'key=field:typo' }), { summary: '', provedNothing: true })
  t.match((await judged({})).verdicts, [{ count: 3, cause: null, remedy: /--match/ }])
})

t.test('missing keys that are in another topic name that topic, unless it gets every input', async (t) => {
  const scene = await Scene.open(t, { expect: true })
  scene.fail()
  for (const [topic, keys] of Object.entries({ orders: 'abc', invoices: 'ac', audit: 'abc', dlq: 'b' })) {
    await scene.controls.produce(topic, [])
    await scene.send([...keys], { topic })
  }
  await scene.consumeTo(3)
  t.match((await scene.recorder.judge()).verdicts, [
    { text: /but are in dlq/, cause: null, remedy: /--expect orders:invoices,dlq/ },
  ])
})

t.test(
  'a kill is blamed only for records that were in progress, and not if records also vanish without a failure',
  async (t) => {
    const causesWith = async (calmOutputs: string) => {
      const scene = await Scene.open(t, { expect: true })
      await scene.send([...'abcde'])
      await scene.consumeTo(5)
      await scene.send([...calmOutputs], INVOICES)
      scene.fail('the kill')
      scene.recorder.applicationKilled()
      await scene.send(['f'])
      await scene.fetch(5)
      await scene.commit(6)
      const { verdicts } = await scene.recorder.judge()
      return verdicts.map(({ records, cause, text }) => [
        records.map(({ key }) => key).join(''),
        cause?.text,
        /filter/.test(text),
      ])
    }
    t.same(await causesWith('abcd'), [
      ['e', 'the kill', false],
      ['f', undefined, false],
    ])
    t.same(await causesWith('acd'), [['bef', undefined, true]])
  },
)

t.test('a command that ends with code 0 has exited if it leaves received input without output', async (t) => {
  const scene = await Scene.open(t, { expect: true })
  await scene.send(['a', 'b'])
  await scene.consumeTo(0)
  const output = '\u001b[31mERROR\u001b[39m Crash: LZ4 compression not implemented\nStopped'
  scene.recorder.exited({ code: 0, signal: null, output })
  t.match((await scene.recorder.judge()).verdicts, [
    {
      kind: 'exited',
      text: /code 0, and left 2 received records without a result: ERROR Crash/,
      remedy: /CompressionTypes.LZ4/,
    },
  ])
  await scene.send(['a', 'b'], INVOICES)
  t.same(await scene.summary(), [])
})

t.test('the traffic of a producer proves nothing for a group that read no record during the failures', async (t) => {
  const scene = await Scene.open(t, { exactlyOnce: true })
  scene.fail()
  await scene.send(['a'])
  await scene.join()
  const { provedNothing, checks } = await scene.recorder.judge()
  t.equal(provedNothing, true)
  t.same(
    checks.map((check) => [check.kind, check.provedNothing]),
    [
      ['group', true],
      ['producers', false],
      ['exactly-once', true],
    ],
  )
})

t.test(
  'a group may begin at the end of the log, but skips records if it does so again for lack of a commit',
  async (t) => {
    const scene = await Scene.open(t, { expect: true })
    await scene.send(['early'])
    await scene.join()
    await scene.fetchAtEnd()
    await scene.send(['a'])
    await scene.fetch(1)
    await scene.send(['a'], INVOICES)
    t.same(await scene.summary(), [])
    t.match(await scene.notes(), /began at the end of orders, so 1 record .* Set auto.offset.reset=earliest/)
    await scene.send(['b', 'c'])
    await scene.fetchAtEnd()
    t.same(await scene.summary(), ['skipped b@2 c@3', 'missing b@2 c@3'])
    t.match((await scene.recorder.judge()).verdicts, [
      { text: /never committed/ },
      { text: /no consumer received them/ },
    ])
  },
)

t.test('an output for an aborted input breaks exactly-once', async (t) => {
  for (const exactlyOnce of [true, false]) {
    const scene = await Scene.open(t, { expect: true, exactlyOnce })
    await scene.transact(['a', 'repeated', 'ignored'], false)
    await scene.send(['repeated'])
    await scene.consumeTo(5)
    await scene.send(['a', 'repeated'], INVOICES)
    t.same(await scene.summary(), exactlyOnce ? ['aborted a@0'] : [])
    t.match(verdictText({ ...(await scene.recorder.judge()), seed: 1 }), /isolation.level=read_committed/)
  }
})

t.test('the wait for an output begins again when its input is committed', async (t) => {
  const scene = await Scene.open(t, { expect: true })
  const { recorder } = scene
  let nowMs = 0
  Object.defineProperty(recorder.history, 'nowMs', { get: () => nowMs })
  await scene.send(['a'])
  recorder.healed()
  const waiting = ['The application has no result yet for 1 input record.']
  t.same(recorder.pending(), waiting)
  nowMs = 25_000
  await scene.consumeTo(1)
  await recorder.judge()
  t.same(recorder.pending(), waiting)
  nowMs = 35_000
  t.same(recorder.pending(), [])
})

t.test('a record that a share group has acknowledged without an output is missing', async (t) => {
  const scene = await Scene.open(t, { expect: true, config: { 'share.coordinator.state.topic.num.partitions': '1' } })
  const { view } = scene.cluster.observed!
  await scene.commit(0, { clientId: LOAD_CLIENT_ID, groupId: 'creates the coordinator' })
  await scene.send(['early'])
  const broker = await scene.connection('worker')
  const member = { groupId: 'workers', memberId: 'AAAAAAAAAAAAAAAAAAAAAg' }
  await broker.send(API_KEY.SHARE_GROUP_HEARTBEAT, { ...member, memberEpoch: 0, subscribedTopicNames: [scene.topic] })
  let shareSessionEpoch = 0
  const fetch = (
    ...acknowledgementBatches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[]
  ) => {
    const topics = [
      { topicId: view.topic(scene.topic).id, partitions: [{ partitionIndex: 0, acknowledgementBatches }] },
    ]
    const limits = { maxWaitMs: 0, minBytes: 1, maxRecords: 10, batchSize: 10 }
    return broker.send(API_KEY.SHARE_FETCH, {
      ...member,
      ...limits,
      shareSessionEpoch: shareSessionEpoch++,
      topics,
      forgottenTopicsData: [],
    })
  }
  await until(() => fetch().then(async () => (await shareOffsets(view, member.groupId)).length))
  scene.fail()
  await scene.send(['a', 'b'])
  await until(() => fetch().then(() => scene.recorder.history.counts.delivered))
  await scene.send(['a'], INVOICES)
  t.same(await scene.summary(), [])
  await fetch({ firstOffset: 1, lastOffset: 2, acknowledgeTypes: [1] })
  t.same(await scene.summary(), ['missing b@2'])
  t.match(await scene.recorder.judge(), {
    provedNothing: false,
    verdicts: [{ groupId: 'workers', remedy: /acknowledge\(\)/ }],
  })
})

t.test('the outputs for one input prove nothing for another input with the same keys', async (t) => {
  const judged = await pipeline(t, {
    orders: keyed('ab'),
    refunds: keyed('ab'),
    returns: keyed('c'),
    invoices: keyed('abc'),
  })
  const checkBeside = async (other: string) =>
    (await judged({ expect: ['orders:invoices', `${other}:invoices`], eachRecord: true })).checks[0]
  t.match(await checkBeside('refunds'), { provedNothing: true, text: /the outputs for refunds look the same/ })
  t.match(await checkBeside('returns'), { provedNothing: false })
})

t.test('a consumer that still polls, but has stopped writing and committing, has no proof', async (t) => {
  const scene = await Scene.open(t, { expect: true })
  scene.fail()
  await scene.send(['a', 'b'])
  await scene.send(['a'], INVOICES)
  await scene.consumeTo(1)
  t.match(await scene.recorder.judge(), {
    provedNothing: true,
    checks: [{ text: /did not finish 1 further record/ }, { kind: 'group' }, { kind: 'producers' }],
  })
})
