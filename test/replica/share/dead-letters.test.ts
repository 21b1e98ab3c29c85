import t from 'tap'
import { writeDeadLetters } from '../../../src/replica/share/dead-letters.ts'
import type { ShareContext } from '../../../src/replica/share/ports.ts'
import { numbered, tiered } from '../../tiered/harness.ts'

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
