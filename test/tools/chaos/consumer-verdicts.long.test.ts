import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { until } from '../../until.ts'
import { consume } from '../findings/setup.ts'
import { Scene } from './recorded-cluster.ts'

const ALL = { maxBytes: 1_000_000 }

async function sendEach(scene: Scene, keys: string, topic = scene.topic): Promise<void> {
  for (const key of keys) await scene.send([key], { topic })
}

t.test(
  'the chaos report lists records as skipped if a group has committed past them without receiving them',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.send(['a'])
    await scene.send(['b', 'c', 'd'])
    await scene.fetch(0)
    await scene.fetch(3)
    await scene.commit(4)
    t.same(
      await scene.summary(),
      ['skipped b@1 c@2'],
      'a consumer drops the records of a batch before its fetch offset',
    )
    t.match((await scene.recorder.judge()).verdicts[0], { clientId: 'reader', groupId: scene.groupId, remedy: /seek/ })
    await scene.fetch(0, ALL)
    t.same(await scene.summary(), [])
    t.match(await scene.recorder.judge(), { counts: { delivered: 6, redelivered: 2 } })
  },
)

t.test(
  'if a kafkajs consumer seeks past records that are older than the chaos run, the chaos report lists them as skipped',
  async (t) => {
    const scene = await Scene.open(t)
    await scene.controls.produce(
      scene.topic,
      [...'abcd'].map((key) => ({ key, value: '' })),
    )
    scene.record()
    const { groupId, topic } = scene
    const consumer = scene.kafkajs().consumer({ groupId, maxWaitTimeInMs: 20 })
    t.teardown(() => consumer.disconnect())
    await consumer.subscribe({ topic, fromBeginning: true })
    const running = consumer.run({ eachMessage: async () => {} })
    consumer.seek({ topic, partition: 0, offset: '3' })
    await running
    await scene.controls.waitForNoLag(groupId)
    await consumer.disconnect()
    t.same(await scene.summary(), ['skipped a@0 b@1 c@2'])
  },
)

t.test(
  'if a new group begins at the end of a partition, the chaos report does not list the earlier records as skipped',
  async (t) => {
    const scene = await Scene.open(t)
    const { groupId, topic } = scene
    const kafka = scene.kafkajs()
    await sendEach(scene, 'ab')
    const consumer = await consume(t, kafka, topic, { groupId, fromBeginning: false })
    await until(() => scene.recorder.inUse().groups.length && scene.controls.activity.requests({ api: 'Fetch' }).length)
    await sendEach(scene, 'c')
    await scene.controls.waitForNoLag(groupId)
    await consumer.disconnect()
    t.same(await scene.summary(), [])
  },
)

t.test(
  'the chaos report allows a group to skip aborted records, transaction markers and deleted records, and allows an administrator to reset offsets',
  async (t) => {
    const scene = await Scene.open(t)
    await sendEach(scene, 'abc')
    await scene.fetch(0)
    await scene.commit(1)
    await scene.commit(3, { clientId: 'admin' })
    await scene.transact(['d'], false)
    await scene.commit(5)
    t.same(await scene.summary(), [])
    await sendEach(scene, 'ef')
    const topics = [{ name: scene.topic, partitions: [{ partitionIndex: 0, offset: 6 }] }]
    await (await scene.connection('admin')).send(API_KEY.DELETE_RECORDS, { topics, timeoutMs: 30_000 })
    await scene.fetch(6)
    await scene.commit(7)
    t.same(await scene.summary(), [])
    t.match(await scene.notes(), /never received 1 record that retention or DeleteRecords has removed/)
  },
)

t.test('records that compaction has removed are reported neither as lost nor as skipped', async (t) => {
  const scene = await Scene.open(t)
  const configs = Object.entries({ 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1000' }).map(
    ([name, value]) => ({ name, value, configOperation: 0 }),
  )
  const resources = [{ resourceType: 2, resourceName: scene.topic, configs }]
  await (await scene.connection('admin')).send(API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false })
  await sendEach(scene, 'aaa')
  await until(() =>
    scene.controls.clock.advance('1m').then(async () => (await scene.controls.messages(scene.topic)).length === 1),
  )
  await scene.fetch(0, ALL)
  await scene.commit(3)
  t.same(await scene.summary(), [])
})

t.test(
  'the chaos report says that a group skipped a record if the group committed past it and only a consumer of another group fetched it',
  async (t) => {
    const scene = await Scene.open(t)
    await sendEach(scene, 'ab')
    await scene.fetch(0)
    await scene.fetch(0, { ...ALL, clientId: 'audit' })
    await scene.commit(2)
    t.same(await scene.summary(), [])
    t.match(
      await scene.notes(),
      /A Fetch names no group, so the brokers cannot tell whether group \w+ received 1 record/,
    )
    await scene.commit(2, { clientId: 'audit', groupId: 'auditors' })
    t.same(await scene.summary(), ['skipped b@1'])
  },
)

t.test(
  'the chaos report does not list records as skipped if a consumer may have fetched them before the chaos run began',
  async (t) => {
    const scene = await Scene.open(t)
    await sendEach(scene, 'ab')
    await scene.fetch(0, ALL)
    scene.record()
    await scene.fetch(2)
    await scene.commit(2)
    t.same(await scene.summary(), [])
    t.match(await scene.notes(), /Consumers ran before the recording began/)
  },
)

t.test(
  'after the injected failures end, the chaos report calls a group stalled if it leaves its backlog unread for longer than a timeout',
  async (t) => {
    for (const stallMs of [60_000, 20]) {
      const scene = await Scene.open(t, { stallMs })
      await sendEach(scene, 'ab')
      await scene.transact(['c'], true)
      scene.fail()
      await scene.fetch(0)
      await scene.commit(1)
      scene.recorder.healed()
      await sendEach(scene, 'd')
      if (stallMs === 20) await until(async () => (await scene.summary()).length)
      t.same(await scene.summary(), stallMs === 20 ? ['stalled b@1 c@2'] : [])
      t.same(scene.recorder.pending(), [`Group ${scene.groupId} has 2 records left in ${scene.topic}-0.`])
      await scene.fetch(1, ALL)
      await scene.commit(3)
      t.same(await scene.summary(), [], 'the marker and the later record are no backlog')
      await until(() => scene.recorder.pending().length === 0)
    }
  },
)

t.test(
  'the chaos report lists the input records that an application has consumed and committed without producing the expected output',
  async (t) => {
    const scene = await Scene.open(t, { expect: true })
    await sendEach(scene, 'abcd')
    await scene.transact(['aborted input'], false)
    await scene.fetch(0, ALL)
    await sendEach(scene, 'a', scene.output)
    await scene.transact(['b'], false, scene.output)
    await scene.commit(3)
    t.same(await scene.summary(), ['missing c@2', 'missing b@1'])
    t.match((await scene.recorder.judge()).verdicts[1], { text: /their output was sent but not stored/ })
    t.equal(await scene.notes(), '', 'what was not checked does not bear on a verdict')
    await sendEach(scene, 'bc', scene.output)
    t.match(await scene.notes(), /The results of 1 record in \w+ were not checked/)
    await sendEach(scene, 'd', scene.output)
    await scene.commit(6)
    t.same(await scene.summary(), [])
  },
)

t.test(
  'if the application under test never starts consuming, the chaos report lists the missing output records after a timeout',
  async (t) => {
    for (const stallMs of [60_000, 20]) {
      const scene = await Scene.open(t, { expect: true, stallMs })
      await sendEach(scene, 'ab')
      await sendEach(scene, 'a', scene.output)
      scene.fail()
      scene.recorder.healed()
      if (stallMs === 20) await until(() => scene.recorder.pending().length === 0)
      t.same(await scene.summary(), stallMs === 20 ? ['missing b@1'] : [])
      if (stallMs === 20)
        t.match((await scene.recorder.judge()).verdicts, [{ text: /no consumer kept reading orders/ }])
    }
  },
)

t.test(
  'if an unconsumed input record should cause both an output record and a side effect, the chaos report counts one unchecked record, not two',
  async (t) => {
    const scene = await Scene.open(t, { expect: true })
    await sendEach(scene, 'a')
    scene.recorder.processed([{ topic: scene.topic, key: 'a' }])
    t.match(await scene.notes(), /The results of 1 record in orders were not checked/)
  },
)

t.test(
  'the chaos report treats duplicate output records as a problem only if exactly-once processing is required',
  async (t) => {
    for (const exactlyOnce of [false, true]) {
      const scene = await Scene.open(t, { expect: true, exactlyOnce })
      await sendEach(scene, 'aab')
      await scene.transact(['a'], false, scene.output)
      await sendEach(scene, 'aabb', scene.output)
      t.same(await scene.summary(), exactlyOnce ? ['twice b@5'] : [])
      if (!exactlyOnce) t.match(await scene.notes(), /has 1 record more than its input/)
    }
  },
)

t.test(
  'the side effects that an application reports are matched with its input records, by offset or by key',
  async (t) => {
    const scene = await Scene.open(t, { exactlyOnce: true })
    const { topic, recorder } = scene
    await sendEach(scene, 'abcd')
    await scene.fetch(0, ALL)
    await scene.commit(4)
    const first = { topic, partition: 0, offset: 0 }
    recorder.processed([first, first, { topic, key: 'b' }, { topic, key: 'd' }, { topic, key: 'd' }])
    t.same((await scene.summary()).sort(), ['missing c@2', 'twice a@0 d@3'])
    t.throws(() => recorder.processed([{ topic, key: 'c' }, { topic } as never]), /needs a partition and an offset/)
    t.throws(() => recorder.processed([{ topic: 'nowhere', key: 'c' }]), /there is no topic nowhere/)
    t.equal((await recorder.judge()).counts.processed, 5, 'a call with an invalid effect adds nothing')
  },
)

t.test(
  'groups with one client id are told apart by their topics, so that the report has no doubt of them',
  async (t) => {
    const scene = await Scene.open(t)
    const groups = { billing: scene.topic, mailer: scene.output }
    for (const [groupId, topic] of Object.entries(groups)) {
      await consume(t, scene.kafkajs('shared'), topic, { groupId })
      await scene.send(['a'], { topic })
      await scene.controls.waitForNoLag(groupId)
    }
    t.same(await scene.summary(), [])
    t.notMatch(JSON.stringify(await scene.recorder.judge()), /names no group/)
    const { history } = scene.recorder
    t.same(history.groupsReading(scene.output, history.clients.get('shared')!), ['mailer'])
  },
)
