import t from 'tap'
import { consume } from '../findings/setup.ts'
import { Scene } from './recorded-cluster.ts'

t.test(
  "a chaos run does not report skipped records if the kafkajs admin client joins a group and moves the group's offsets forward",
  async (t) => {
    const scene = await Scene.open(t)
    const { groupId, topic } = scene
    const kafka = scene.kafkajs()
    await scene.send(['a'])
    const consumer = await consume(t, kafka, topic, { groupId })
    await scene.controls.waitForNoLag(groupId)
    await consumer.disconnect()
    await scene.send(['b', 'c'])
    const admin = kafka.admin()
    t.teardown(() => admin.disconnect())
    await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '3' }] })
    t.match(await admin.fetchOffsets({ groupId, topics: [topic] }), [{ partitions: [{ offset: '3' }] }])
    t.same(await scene.summary(), [])
  },
)
