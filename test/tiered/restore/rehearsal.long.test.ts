import t, { type Test } from 'tap'
import { writeLogStart } from '../../../src/tiered/owner/log-starts.ts'
import { numbered, TIERED, type TieredTopic } from '../harness.ts'
import { beginTransaction, endTransaction, loseDisk, removeAll, restore, simulated } from './simulated.ts'

/** Loses the disk, and notes each later attempt to change the store. */
async function watchWrites(topic: TieredTopic): Promise<string[]> {
  const writes: string[] = []
  await loseDisk(topic)
  topic.bucket.faults = (operation, key, host) =>
    void (['put', 'delete'].includes(operation) && host !== 'owner' && writes.push(key))
  return writes
}

async function rehearsal(t: Test) {
  const topic = await simulated(t)
  await topic.fill()
  const writes = await watchWrites(topic)
  await restore(topic, { rehearses: true })
  return { topic, writes, ofOwner: topic.bucket.open(undefined as never, 'owner') }
}

t.test('a rehearsal writes, truncates, deletes and restarts without a change in the store', async (t) => {
  const { topic, writes } = await rehearsal(t)
  await topic.write(numbered(9, 20))
  await topic.truncate(4)
  await topic.cluster.createTopic('more', { configs: TIERED })
  await topic.restart('stop')
  await topic.rounds(30)
  t.same([await topic.read(4), await topic.offset(-4)], [numbered(4, 20), 9])
  t.has(
    topic.tiering.status().find((one) => one.topic === 't'),
    { lagSegments: 0, lastError: undefined, beyond: undefined },
  )
  t.match(await topic.cluster.outcome(topic.tiering.ask({ kind: 'take-over' })), {
    problem: undefined,
    failure: /is a rehearsal/,
  })
  t.equal(await restore(topic, { rehearses: true }), undefined)
  await t.rejects(restore(topic), /this cluster is a rehearsal/)
  await topic.delete()
  await topic.rounds(30)
  t.same(writes, [])
})

t.test('the log start of a rehearsal follows what the owner deletes, and spares its own records', async (t) => {
  const { topic, ofOwner } = await rehearsal(t)
  const logged = t.capture(topic.cluster.world, 'readLogLine', topic.cluster.world.readLogLine)
  await topic.write(numbered(9, 12))
  await writeLogStart(ofOwner, topic.log, 1)
  await topic.rounds()
  t.equal(await topic.offset(-2), 1)
  removeAll(topic, /00-/)
  t.same([await topic.read(1), await topic.offset(-2)], [['OFFSET_OUT_OF_RANGE'], 3], 'also before the next round')
  await writeLogStart(ofOwner, topic.log, 500)
  await topic.rounds()
  t.same([await topic.offset(-2), await topic.read(9)], [9, numbered(9, 12)])
  t.same(
    logged.args().flatMap(([, message]) => /^(.*) have left the store/.exec(message)?.[1] ?? []),
    ['the offsets 1 to 2'],
    'it warns only of what the owner has not noted as deleted',
  )
})

t.test('a rehearsal serves a log with a gap from behind it, and ends its open transactions', async (t) => {
  const topic = await simulated(t)
  await topic.write(numbered(0, 8))
  await beginTransaction(topic, 'v0008')
  await endTransaction(topic, true)
  await topic.offloaded()
  const writes = await watchWrites(topic)
  removeAll(topic, /03-/)
  await t.rejects(restore(topic, { rehearses: true }), /lacks the offsets 3 to 5 in the store/)
  const { notes } = (await restore(topic, { rehearses: true, acceptsLoss: true }))!
  t.match(notes[0], /serves it from offset 6 on/)
  await topic.cluster.run(20)
  t.has(await topic.poll(6), { logStartOffset: 6, lastStableOffset: 10, abortedTransactions: [{ firstOffset: 8 }] })
  t.same(writes, [])
})

t.test('a real restore cannot become a rehearsal', async (t) => {
  const topic = await simulated(t)
  await topic.fill()
  await loseDisk(topic)
  await restore(topic)
  await t.rejects(restore(topic, { rehearses: true }), /is a real restore/)
})
