import t from 'tap'
import type { Timers } from '../../../src/base/time.ts'
import { MetadataDelta } from '../../../src/metadata/delta.ts'
import { EMPTY_IMAGE, type MetadataImage } from '../../../src/metadata/image.ts'
import { record } from '../../../src/metadata/record.ts'
import type { LocalChanges } from '../../../src/metadata/topics-delta.ts'
import { BrokerMetadataPublisher } from '../../../src/node/broker/broker-metadata-publisher.ts'
import { CLUSTER_ID as TOPIC_ID } from '../../controller/harness.ts'

const SELF = 1
/** The simulated time that it takes to apply the metadata of one partition. */
const PARTITION_MS = 1

/**
 * Creates a BrokerMetadataPublisher with a manual clock, and keeps a list of the metadata changes that the publisher
 * applies to the broker.
 */
function createPublisher() {
  const soon: (() => void)[] = []
  const events: string[] = []
  let nowMs = 0
  const timers: Timers = {
    soon: (task) => void soon.push(task),
    after: () => {
      throw new Error('no timers are needed')
    },
  }
  const publisher = new BrokerMetadataPublisher({
    nodeId: SELF,
    system: { clock: { monotonicMs: () => nowMs, wallMs: () => nowMs }, timers },
    applyToReplicas({ deletes, leaders, followers }: LocalChanges, configs) {
      const count = deletes.length + leaders.length + followers.length
      nowMs += count * PARTITION_MS
      events.push(`${count}${configs.size > 0 ? ' and configs' : ''}`)
    },
    applied: (_, { leaders, deletes }) => events.push(`applied +${leaders.length} -${deletes.length}`),
    onFatal: (cause) => {
      throw cause
    },
  })
  /** Runs one turn of the event loop. */
  const turn = () => {
    for (const task of soon.splice(0)) task()
  }
  return { publisher, events, turn, soon }
}

function creation(partitions: number, before: MetadataImage = EMPTY_IMAGE): [MetadataDelta, MetadataImage] {
  const delta = new MetadataDelta(before)
  delta.replay(record('TopicRecord', 0, { name: 't', topicId: TOPIC_ID }))
  delta.replay(record('ConfigRecord', 0, { resourceType: 2, resourceName: 't', name: 'segment.ms', value: '1' }))
  for (let partitionId = 0; partitionId < partitions; partitionId++) {
    const replicas = [SELF]
    const moves = { addingReplicas: [], removingReplicas: [] }
    delta.replay(
      record('PartitionRecord', 1, { topicId: TOPIC_ID, partitionId, replicas, isr: replicas, leader: SELF, ...moves }),
    )
  }
  return [delta, delta.apply(before.offset + partitions + 2)]
}

function deletion(before: MetadataImage): [MetadataDelta, MetadataImage] {
  const delta = new MetadataDelta(before)
  delta.replay(record('RemoveTopicRecord', 0, { topicId: TOPIC_ID }))
  return [delta, delta.apply(before.offset + 1)]
}

t.test('publish() applies a metadata change synchronously if the change affects only a few partitions', async (t) => {
  const { publisher, events, soon } = createPublisher()
  publisher.publish(...creation(3))
  t.strictSame(events, ['3 and configs', 'applied +3 -0'])
  t.equal(publisher.appliedOffset, 4)
  t.equal(soon.length, 0)
  await publisher.settled()
})

t.test('creating and deleting a topic of 3,000 partitions does not block the event loop', async (t) => {
  const { publisher, events, turn, soon } = createPublisher()
  const created = creation(3000)
  publisher.publish(...created)
  publisher.publish(...deletion(created[1]))
  let isSettled = false
  void publisher.settled().then(() => {
    isSettled = true
  })
  t.equal(publisher.appliedOffset, -1, 'the offset is not applied yet')
  let turns = 0
  for (; soon.length > 0; turns++) {
    const done = events.length
    turn()
    t.ok(events.length - done <= 3, 'a turn applies little')
  }
  t.ok(turns > 300)
  t.strictSame(
    events.filter((event) => /applied|configs/.test(event)),
    ['8 and configs', 'applied +3000 -0', '8 and configs', 'applied +0 -3000'],
  )
  t.equal(publisher.appliedOffset, created[1].offset + 1)
  await Promise.resolve()
  t.ok(isSettled)
})

t.test('closing the publisher drops metadata changes that have not been applied yet', async (t) => {
  const { publisher, events, turn, soon } = createPublisher()
  publisher.publish(...creation(3000))
  publisher.close()
  await publisher.settled()
  turn()
  publisher.publish(...creation(1))
  t.strictSame(events, ['16'])
  t.equal(soon.length, 0)
})

t.test(
  "closing the broker's metadata publisher finishes the pending partition deletions, but skips the pending partition creations",
  (t) => {
    const { publisher, events, turn, soon } = createPublisher()
    const created = creation(300)
    publisher.publish(...created)
    while (soon.length > 0) turn()
    const deleted = deletion(created[1])
    publisher.publish(...deleted)
    publisher.publish(...creation(100, deleted[1]))
    const before = events.length
    publisher.close()
    turn()
    t.strictSame(events.slice(before), ['284'], 'all but the first slice')
    t.end()
  },
)
