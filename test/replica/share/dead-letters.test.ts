import t from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { ACKNOWLEDGE_TYPE, DELIVERY_STATE } from '../../../protocol/share/state.ts'
import { writeDeadLetters } from '../../../src/replica/share/dead-letters.ts'
import type { ShareContext } from '../../../src/replica/share/ports.ts'
import { numbered, tiered } from '../../tiered/harness.ts'
import { batch } from '../world.ts'
import { shareGroup } from './harness.ts'

t.test('a dead letter whose record is in a store that is down waits, and asks once a second', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  const { replicas } = topic.cluster.components(1).broker!
  const written: Buffer[] = []
  const context = {
    replicas,
    clock: replicas.clock,
    counters: { deadLetters: 0 },
    settingsOf: () => ({ deadLetterTopic: 'dead', deliveryLimit: 5, copiesDeadLetters: true }),
    deadLetters: {
      prepare: async () => 1_000_000,
      produce: async (_topic: string, _partition: number, batch: Buffer) => void written.push(batch),
    },
  } as unknown as ShareContext
  const partition = replicas.partition('t', 0)!
  const source = {
    key: { groupId: 'g', topicId: partition.topicId, partition: 0 },
    partition,
    ended: undefined as object | undefined,
  }
  const { read } = partition.log.tiering
  let reads = 0
  partition.log.tiering.read = (options) => {
    if (++reads > 100) source.ended = {}
    return read.call(partition.log.tiering, options)
  }
  topic.bucket.faults = () => ({ failure: 'unavailable' })
  void writeDeadLetters(context, source, [{ firstOffset: 0, lastOffset: 0, deliveryState: 4, deliveryCount: 5 }])
  await topic.cluster.run(4500)
  t.same([reads, written], [5, []])
  topic.bucket.faults = () => undefined
  await topic.cluster.until(() => written.length > 0, 'the dead letter')
  t.ok(written[0]!.includes(numbered(0, 1)[0]!))
})

t.test(
  'dead letters are split into batches that fit the topic, and a record that is too large loses its value',
  async (t) => {
    const { w, fetch, acknowledge, deadLetters } = await shareGroup({ deadLetterTopic: 'dead' })
    await w.produce(batch([1000, 5]))
    await fetch()
    await acknowledge(ACKNOWLEDGE_TYPE.REJECT, 4)
    const sizes = deadLetters.map((bytes) => Array.from(readRecords(BatchView.at(bytes)), ({ value }) => value?.length))
    t.strictSame(sizes, [[31, 31], [31, undefined], [5]])
  },
)

t.test('a former leader leaves the remaining dead letters to its successor', async (t) => {
  for (const fails of [false, true]) {
    const { w, context, coordinator, fetch, acknowledge } = await shareGroup({ deadLetterTopic: 'dead' })
    let writes = 0
    context.deadLetters.produce = async () => {
      writes++
      w.change('t', 0, { leader: 2 })
      if (fails) throw new Error('timed out')
    }
    await fetch()
    await acknowledge(ACKNOWLEDGE_TYPE.REJECT)
    const stored = coordinator.writes.flatMap(({ stateBatches }) => stateBatches.map((one) => one.deliveryState))
    t.strictSame([writes, context.counters.failedDeadLetters, stored], [1, 0, [DELIVERY_STATE.ARCHIVING]])
  }
})
