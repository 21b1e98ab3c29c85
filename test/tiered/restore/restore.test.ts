import t from 'tap'
import { numbered } from '../harness.ts'
import { beginTransaction, endTransaction, loseDisk, restore, simulated } from './simulated.ts'

t.test('a restore brings a topic back with its id, configs and offsets, and downloads no records', async (t) => {
  const topic = await simulated(t)
  const { cluster, bucket } = topic
  await cluster.createTopic('gone', { configs: { 'remote.storage.enable': 'true' } })
  await topic.fill()
  await topic.truncate(4)
  await topic.delete('gone')
  await topic.rounds()
  const { id } = cluster.topic()
  await loseDisk(topic)
  bucket.faults = (_, key) => (key.endsWith('.log') ? { failure: 'refused' } : undefined)
  t.has(await restore(topic), { notes: { length: 0 }, topics: { length: 1, 0: { name: 't' } } })
  bucket.faults = () => undefined
  t.equal(await restore(topic), undefined)
  await topic.write(numbered(9, 16))
  await topic.offloaded()
  t.same([cluster.topic().id, await topic.offset(-2), await topic.read(4)], [id, 4, numbered(4, 16)])
})

t.test('a transaction whose marker was not uploaded is aborted', async (t) => {
  const topic = await simulated(t)
  await beginTransaction(topic, 'v0000')
  await topic.write(numbered(1, 4))
  await endTransaction(topic, true)
  await topic.offloaded()
  await loseDisk(topic)
  await restore(topic)
  t.has(await topic.poll(0), { lastStableOffset: 4, abortedTransactions: [{ firstOffset: 0 }] })
})

t.test('a transaction goes on although DeleteRecords has removed its first record', async (t) => {
  const topic = await simulated(t)
  await beginTransaction(topic, 'v0000')
  await topic.write(numbered(1, 5))
  await topic.truncate(4)
  await topic.rounds()
  t.equal(await topic.offset(-1), 5, 'no marker is written')
})

t.test('a store that is empty or incomplete is refused, and stays as it is', async (t) => {
  const topic = await simulated(t, { layout: 'bucket' })
  const { objects } = topic.bucket
  await topic.fill()
  await t.rejects(restore(topic), /has used tiered storage already/)
  await loseDisk(topic)
  const intact = new Map(objects)
  const [, middle, last] = topic.keys('.rsm-manifest')
  const refuses = async (message: RegExp, change: () => unknown) => {
    change()
    const before = new Map(objects)
    await t.rejects(restore(topic), message)
    t.same(objects, before)
    objects.clear()
    for (const [key, bytes] of intact) objects.set(key, bytes)
  }
  await refuses(/memory is empty/, () => objects.clear())
  await refuses(/has no tiered topics; the store has 1 object of no topic, such as photo.png/, () => {
    objects.clear()
    objects.set('photo.png', Buffer.alloc(1))
  })
  await refuses(/t-0 lacks the offsets 3 to 5, since .* does not exist/, () => objects.delete(middle!))
  await refuses(/t-0 lacks the offsets 3 to 5, since .* is not a segment manifest/, () =>
    objects.set(middle!, Buffer.from('{}')),
  )
  await refuses(/t-0 lacks its offsets from 6 on/, () => objects.set(last!, Buffer.alloc(9)))
  await refuses(/t-0 lacks its offsets from 3 on/, () => objects.delete(middle!) && objects.delete(last!))
  await refuses(/does not know its open transactions/, () =>
    objects.set(last!.replace('rsm-manifest', 'indexes'), Buffer.alloc(400)),
  )
  objects.delete(middle!)
  await restore(topic, { acceptsLoss: true })
  t.same(await topic.read(), [...numbered(0, 3), ...numbered(6, 9)])
})
