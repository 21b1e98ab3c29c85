import t from 'tap'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { type LogFields, silentLogger } from '../../src/base/logger.ts'
import { MetadataDelta } from '../../src/metadata/delta.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'
import { ClusterEvents } from '../../src/node/cluster-events.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { clusterOf, replayed } from '../controller/harness.ts'

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAABQ'

/**
 * Returns a metadata image with three brokers and one topic. Each partition has a replica on every broker, and its
 * leader is broker 1.
 */
function cluster(partitions: number): MetadataImage {
  const replicas = [1, 2, 3]
  return replayed(clusterOf(...replicas), [
    record('TopicRecord', 0, { name: 't', topicId: TOPIC_ID }),
    ...Array.from({ length: partitions }, (_, partitionId) => {
      const given = { topicId: TOPIC_ID, partitionId, replicas, isr: replicas, leader: 1 }
      return record('PartitionRecord', 1, { ...given, addingReplicas: [], removingReplicas: [] })
    }),
  ])
}

function world(image: MetadataImage, { isActive = true } = {}) {
  const time = new ManualTime()
  const lines: string[] = []
  const write = (level: string) => (message: string, _fields?: LogFields) => void lines.push(`${level} ${message}`)
  const logger = { ...silentLogger, error: write('error'), warn: write('warn'), info: write('info') }
  const events = new ClusterEvents({
    nodeId: 1,
    system: { clock: time, timers: time },
    logger,
    isActive: () => isActive,
    epochStartOf: () => 7,
  })
  const commit = (...records: MetadataRecord[]) => {
    const delta = new MetadataDelta(image)
    for (const one of records) delta.replay(one)
    image = delta.apply(image.offset + records.length)
    events.apply(delta, image)
  }
  commit(record('NoOpRecord', 0, {}))
  /** Advances the clock so that pending changes are logged, and returns the new log lines. */
  const written = () => {
    time.advance(1000)
    return lines.splice(0)
  }
  return { time, events, commit, written, lines }
}

const change = (partitionId: number, to: { isr?: number[]; leader?: number; leaderRecoveryState?: number }) =>
  record('PartitionChangeRecord', 0, { topicId: TOPIC_ID, partitionId, ...to })
const fence = (brokerId: number, fenced: -1 | 1) =>
  record('BrokerRegistrationChangeRecord', 0, { brokerId, brokerEpoch: BigInt(brokerId), fenced })

t.test(
  'when a broker leaves or rejoins the ISR of many partitions, the logger gets one summary message instead of one message per partition',
  async (t) => {
    const { commit, written } = world(cluster(5))
    for (let i = 0; i < 5; i++) commit(change(i, { isr: [1, 2] }))
    t.strictSame(written(), ['warn broker 3 has left the ISR of 5 partitions (t-0, t-1, t-2, and 2 more)'])
    for (let i = 0; i < 5; i++) commit(change(i, { isr: [1, 2, 3] }))
    t.strictSame(written(), ['info broker 3 is back in the ISR of 5 partitions (t-0, t-1, t-2, and 2 more)'])
    t.strictSame(written(), [])
  },
)

t.test(
  'a node logs a message when a partition loses its leader, and when the partition has a leader again',
  async (t) => {
    const { commit, written } = world(cluster(1))
    commit(change(0, { leader: -1 }))
    t.strictSame(written(), ['error no leader, and no reads or writes: 1 partition (t-0)'])
    commit(change(0, { leader: 2 }))
    t.strictSame(written(), ['info broker 2 is the new leader of 1 partition (t-0)'])
  },
)

t.test(
  'the loss of a leader or of an ISR member is not logged if the partition recovers within a second',
  async (t) => {
    const { commit, written } = world(cluster(1))
    commit(change(0, { leader: -1, isr: [1, 2] }))
    commit(change(0, { leader: 1, isr: [1, 2, 3] }))
    t.strictSame(written(), [])
  },
)

t.test('each new leader is named, also if no time has passed without one', async (t) => {
  const { commit, written } = world(cluster(3))
  commit(change(0, { leader: 2 }), change(1, { leader: 3 }), change(2, { leader: -1 }))
  commit(change(2, { leader: 2 }))
  t.strictSame(written(), [
    'info broker 2 is the new leader of 2 partitions (t-0, t-2)',
    'info broker 3 is the new leader of 1 partition (t-1)',
  ])
})

t.test('the controller logs whose records an unclean election loses, and the new leader from where on', async (t) => {
  for (const isActive of [true, false]) {
    const { commit, written } = world(cluster(1), { isActive })
    commit(change(0, { leader: 3, isr: [3] }))
    commit(change(0, { leader: -1 }))
    written()
    commit(change(0, { leader: 1, isr: [1], leaderRecoveryState: 1 }))
    const ofController = [
      'warn broker 3 has left the ISR of 1 partition (t-0)',
      'warn unclean election: broker 1 is the new leader of 1 partition (t-0), but was not in the ISR; records that only broker 3 has are lost, even if they were acknowledged',
    ]
    t.strictSame(written(), [
      ...(isActive ? ofController : []),
      'warn after an unclean election, broker 1 continues 1 partition (t-0 at offset 7); what other replicas have from there on is lost',
    ])
  }
})

t.test('a log message reports that a broker was unfenced or unregistered', async (t) => {
  const { commit, written } = world(cluster(1))
  commit(fence(3, 1))
  t.strictSame(written(), [], 'the controller logs the fencing')
  commit(fence(3, -1))
  t.strictSame(written(), ['info broker 3 is back'])
  commit(record('UnregisterBrokerRecord', 0, { brokerId: 3, brokerEpoch: 3n }))
  t.strictSame(written(), ['info broker 3 is unregistered'])
})

t.test(
  'a node does not log the start of its own broker, but logs when that broker later becomes unavailable',
  async (t) => {
    const { commit, written } = world(cluster(1))
    commit(fence(1, 1), change(0, { isr: [2, 3], leader: -1 }))
    t.strictSame(written(), [])
    commit(fence(1, -1), change(0, { isr: [1, 2, 3], leader: 1 }))
    t.strictSame(written(), [])
    commit(fence(1, 1), change(0, { isr: [2, 3], leader: -1 }))
    t.strictSame(written(), [
      'warn broker 1 has left the ISR of 1 partition (t-0)',
      'error no leader, and no reads or writes: 1 partition (t-0)',
    ])
    commit(fence(1, -1), change(0, { isr: [1, 2, 3], leader: 1 }))
    t.strictSame(written(), [
      'info broker 1 is back',
      'info broker 1 is back in the ISR of 1 partition (t-0)',
      'info broker 1 is the new leader of 1 partition (t-0)',
    ])
  },
)

t.test('only the active controller logs events of the cluster', async (t) => {
  const { commit, written } = world(cluster(1), { isActive: false })
  commit(change(0, { leader: -1 }), fence(3, 1))
  t.strictSame(written(), [])
})

t.test(
  'a log message is written when a new controller becomes active, and when the cluster has had no controller for 5 s',
  async (t) => {
    const { events, time, lines } = world(cluster(1))
    events.leaderChanged({ id: 1, epoch: 1 })
    t.strictSame(lines, [], 'not at the start')
    events.leaderChanged({ id: -1, epoch: 2 })
    time.advance(200)
    events.leaderChanged({ id: 2, epoch: 2 })
    t.strictSame(lines.splice(0), ['info controller 2 has taken over from controller 1'])
    events.leaderChanged({ id: -1, epoch: 3 })
    events.leaderChanged({ id: -1, epoch: 4 })
    time.advance(60_000)
    t.match(lines.splice(0), [
      /^warn this node has lost the quorum, and has had no controller for 5 s: a majority of the controllers must run/,
    ])
    events.leaderChanged({ id: 2, epoch: 5 })
    t.strictSame(lines.splice(0), ['info this node has a quorum again, led by controller 2'])
    events.leaderChanged({ id: -1, epoch: 6 })
    events.close()
    t.equal(time.pending, 0)
  },
)

t.test('a replica that a reassignment adds joins the ISR, and is not back in it', async (t) => {
  const { commit, written } = world(cluster(1))
  const move = (to: object) => record('PartitionChangeRecord', 0, { topicId: TOPIC_ID, partitionId: 0, ...to })
  commit(move({ replicas: [1, 2], isr: [1, 2] }))
  commit(move({ replicas: [1, 2, 3], addingReplicas: [3] }))
  commit(move({ isr: [1, 2, 3], addingReplicas: [] }))
  t.strictSame(written(), ['info broker 3 has joined the ISR of 1 partition (t-0), as a new replica'])
})
