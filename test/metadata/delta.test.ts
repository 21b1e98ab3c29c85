import t from 'tap'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { MetadataDelta } from '../../src/metadata/delta.ts'
import {
  DIRECTORY,
  directoryForNewReplica,
  isOnlineDirectory,
  isReservedDirectory,
} from '../../src/metadata/directory-id.ts'
import { EMPTY_IMAGE, type MetadataImage, RESOURCE } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'

const ID = 'TTTTTTTTTTTTTTTTTTTTTQ'
const OTHER = 'UUUUUUUUUUUUUUUUUUUUUQ'

function replay(image: MetadataImage, ...records: MetadataRecord[]): { delta: MetadataDelta; image: MetadataImage } {
  const delta = new MetadataDelta(image)
  for (const one of records) delta.replay(one)
  return { delta, image: delta.apply(7, 3) }
}

const topic = (name = 't', topicId = ID) => record('TopicRecord', 0, { name, topicId })
const partition = (partitionId: number, change = {}, topicId = ID) =>
  record('PartitionRecord', 2, {
    partitionId,
    topicId,
    replicas: [1, 2],
    isr: [1, 2],
    removingReplicas: [],
    addingReplicas: [],
    leader: 1,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: [DIRECTORY.UNASSIGNED, DIRECTORY.UNASSIGNED],
    ...change,
  })
const change = (partitionId: number, what = {}, topicId = ID) =>
  record('PartitionChangeRecord', 2, { partitionId, topicId, ...what })
const broker = (id: number, epoch = 1n, what = {}) =>
  record('RegisterBrokerRecord', 4, {
    brokerId: id,
    incarnationId: OTHER,
    brokerEpoch: epoch,
    endPoints: [],
    features: [],
    rack: null,
    ...what,
  })

const { image: base } = replay(EMPTY_IMAGE, topic(), partition(0), partition(1, { leader: 2 }))
const first = (image: MetadataImage) => image.topics.byId.get(ID)!.partitions.get(0)!

t.test(
  'a topic is found by name and by id, and replaying records does not change the previous metadata image',
  async (t) => {
    t.equal(base.topics.byName.get('t'), base.topics.byId.get(ID))
    t.equal(base.topics.byName.get('t')!.partitions.size, 2)
    t.strictSame([base.offset, base.epoch], [7, 3])
    replay(base, change(0, { leader: 2 }))
    t.equal(first(base).leader, 1)
    t.equal(EMPTY_IMAGE.topics.byName.size, 0)
  },
)

t.test(
  'RegisterControllerRecord adds a controller to the metadata, and UnregisterControllerRecord removes it',
  async (t) => {
    const registration = record('RegisterControllerRecord', 0, {
      controllerId: 3,
      incarnationId: OTHER,
      zkMigrationReady: false,
      endPoints: [],
      features: [],
    })
    const gone = record('UnregisterControllerRecord', 0, { controllerId: 3 })
    const { image } = replay(base, registration)
    t.strictSame([...image.cluster.controllers.keys()], [3])
    t.equal(replay(image, gone).image.cluster.controllers.size, 0)
    t.equal(replay(base, registration, gone).image.cluster.controllers.size, 0)
    t.throws(() => replay(base, gone), { message: /controller 3, which is not registered/ })
  },
)

t.test(
  'a PartitionChangeRecord leaves omitted fields unchanged, and raises the leader epoch if the record sets the leader field',
  async (t) => {
    const isr = first(replay(base, change(0, { isr: [1] })).image)
    t.match(isr, { isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 1 })
    const same = first(replay(base, change(0, { leader: 1 })).image)
    t.match(same, { leader: 1, leaderEpoch: 1, partitionEpoch: 1 }, 'naming the same leader starts an epoch too')
    const none = first(replay(base, change(0, { leader: -1 })).image)
    t.match(none, { leader: -1, leaderEpoch: 1 })
    const cleared = first(replay(base, change(0, { isr: [] })).image)
    t.match(cleared, { isr: [], partitionEpoch: 1 })
    const twice = first(replay(base, change(0, { leader: 2 }), change(0, { leader: 1, leaderRecoveryState: 1 })).image)
    t.match(twice, { leaderEpoch: 2, partitionEpoch: 2, leaderRecoveryState: 1 })
  },
)

t.test(
  'if a partition record lists no directories, its replicas get the reserved directory id MIGRATING',
  async (t) => {
    const old = record('PartitionRecord', 0, { ...(partition(0).value as object), directories: [] } as never)
    t.strictSame(first(replay(EMPTY_IMAGE, topic(), old).image).directories, [DIRECTORY.MIGRATING, DIRECTORY.MIGRATING])
  },
)

t.test(
  "a new replica gets the id of its broker's only log directory, or UNASSIGNED if the broker has several, or MIGRATING if it registered none",
  async (t) => {
    const { image } = replay(
      EMPTY_IMAGE,
      broker(1, 1n, { logDirs: [ID] }),
      broker(2, 1n, { logDirs: [ID, OTHER] }),
      broker(3),
    )
    const on = (id: number) => directoryForNewReplica(image.cluster.brokers.get(id))
    t.strictSame([1, 2, 3, 4].map(on), [ID, DIRECTORY.UNASSIGNED, DIRECTORY.MIGRATING, DIRECTORY.UNASSIGNED])
    const one = image.cluster.brokers.get(1)!
    t.strictSame(
      [ID, OTHER, DIRECTORY.LOST, DIRECTORY.UNASSIGNED].map((id) => isOnlineDirectory(one, id)),
      [true, false, false, true],
    )
    t.ok(
      [...Object.values(DIRECTORY), 'AAAAAAAAAAAAAAAAAAAAYw'].every(isReservedDirectory),
      'ids up to 99 are reserved',
    )
    t.notOk(['AAAAAAAAAAAAAAAAAAAAZA', ID].some(isReservedDirectory))
  },
)

t.test(
  'a ClearElrRecord clears the eligible leader replicas (ELR), and raises the partition epoch only of partitions that had such replicas',
  async (t) => {
    const { image } = replay(base, change(0, { eligibleLeaderReplicas: [2], lastKnownElr: [2] }))
    const { delta, image: after } = replay(image, record('ClearElrRecord', 0, { topicName: '' }))
    t.match(first(after), { elr: [], lastKnownElr: [], partitionEpoch: 2, leaderEpoch: 0 })
    t.strictSame([...delta.topics.changed.get(ID)!.partitions.keys()], [0])
    t.throws(() => replay(base, record('ClearElrRecord', 0, { topicName: 'nope' })))
  },
)

t.test(
  'a ClearElrRecord is ignored if its topic was just deleted, but clears the eligible leader replicas of a topic recreated with the same name',
  async (t) => {
    const gone = [record('RemoveTopicRecord', 0, { topicId: ID }), record('ClearElrRecord', 0, { topicName: 't' })]
    t.equal(replay(base, ...gone).image.topics.byName.size, 0)
    const elr = partition(0, { eligibleLeaderReplicas: [2] }, OTHER)
    const { image } = replay(base, gone[0]!, topic('t', OTHER), elr, gone[1]!)
    t.strictSame(image.topics.byName.get('t')!.partitions.get(0)!.elr, [])
  },
)

t.test('a metadata delta tells a broker which changed partitions to lead, to follow and to delete', async (t) => {
  const { delta } = replay(
    base,
    change(0, { isr: [1] }),
    change(1, { replicas: [2, 3], isr: [2] }),
    topic('u', OTHER),
    partition(0, { replicas: [1], isr: [1] }, OTHER),
  )
  const one = delta.topics.localChanges(1)
  const names = (list: readonly { topic: string; partition: { index: number } }[]) =>
    list.map(({ topic, partition }) => `${topic}-${partition.index}`)
  t.strictSame(names(one.leaders), ['t-0', 'u-0'])
  t.strictSame(names(one.electedLeaders), ['u-0'], 'the epoch of t-0 did not change')
  t.strictSame(one.deletes, [{ topicId: ID, topic: 't', index: 1, topicDeleted: false }])
  const two = delta.topics.localChanges(2)
  t.strictSame([names(two.leaders), names(two.followers)], [['t-1'], ['t-0']])
  t.strictSame(delta.topics.localChanges(3).followers.length, 1)
  t.strictSame(delta.topics.localChanges(9), { deletes: [], leaders: [], electedLeaders: [], followers: [] })
})

t.test('a topic that is deleted and created again in one delta appears as a deletion and a creation', async (t) => {
  const { delta, image } = replay(
    base,
    record('RemoveTopicRecord', 0, { topicId: ID }),
    topic('t', OTHER),
    partition(0, { replicas: [1], isr: [1] }, OTHER),
  )
  const { deletes, electedLeaders } = delta.topics.localChanges(1)
  t.strictSame(
    deletes.map(({ topicId, index, topicDeleted }) => [topicId, index, topicDeleted]),
    [
      [ID, 0, true],
      [ID, 1, true],
    ],
  )
  t.strictSame(
    electedLeaders.map(({ topicId }) => topicId),
    [OTHER],
  )
  t.equal(image.topics.byName.get('t')!.id, OTHER)
  t.ok(delta.topics.changed.get(OTHER)!.created)
})

t.test('a topic that is created and deleted in one delta leaves no trace', async (t) => {
  const { delta, image } = replay(EMPTY_IMAGE, topic(), partition(0), record('RemoveTopicRecord', 0, { topicId: ID }))
  t.ok(delta.topics.isEmpty)
  t.equal(image.topics.byId.size, 0)
})

t.test(
  'a newly registered broker is fenced, and a BrokerRegistrationChangeRecord changes only the fields that are set in the record',
  async (t) => {
    const { image } = replay(EMPTY_IMAGE, broker(1, 5n))
    t.match(image.cluster.brokers.get(1), { fenced: true, epoch: 5 })
    const flags = (what: object) =>
      replay(
        image,
        record('BrokerRegistrationChangeRecord', 2, { brokerId: 1, brokerEpoch: 5n, ...what }),
      ).image.cluster.brokers.get(1)
    t.match(flags({ fenced: -1 }), { fenced: false, inControlledShutdown: false })
    t.match(flags({ inControlledShutdown: 1 }), { fenced: true, inControlledShutdown: true })
    t.match(flags({ logDirs: [ID] }), { fenced: true, logDirs: [ID] })
    t.throws(
      () => replay(image, record('BrokerRegistrationChangeRecord', 2, { brokerId: 1, brokerEpoch: 6n })),
      /epoch/,
    )
    const gone = record('UnregisterBrokerRecord', 0, { brokerId: 1, brokerEpoch: 5n })
    const { delta, image: after } = replay(image, gone)
    t.equal(after.cluster.brokers.size, 0)
    t.equal(delta.cluster.brokers.get(1), null)
  },
)

t.test(
  'a ConfigRecord with a null value removes the config key, and a FeatureLevelRecord with level 0 removes the feature',
  async (t) => {
    const set = (name: string, value: string | null) =>
      record('ConfigRecord', 0, { resourceType: RESOURCE.TOPIC, resourceName: 't', name, value })
    const { image, delta } = replay(base, set('b', '2'), set('a', '1'))
    t.strictSame(
      [...image.configs.of(RESOURCE.TOPIC, 't')],
      [
        ['a', '1'],
        ['b', '2'],
      ],
    )
    t.strictSame([...delta.configs], ['2:t'])
    t.equal(replay(image, set('a', null), set('b', null)).image.configs.resources.size, 0)
    const level = (name: string, featureLevel: number) => record('FeatureLevelRecord', 0, { name, featureLevel })
    const on = replay(base, level('group.version', 1), level('metadata.version', 30)).image
    t.equal(on.features.metadataVersion, 30)
    t.strictSame([...replay(on, level('group.version', 0)).image.features.levels], [['metadata.version', 30]])
  },
)

t.test(
  'replaying a FeatureLevelRecord does nothing for kraft.version, and fails for an unknown feature or an unsupported level',
  async (t) => {
    const level = (name: string, featureLevel: number) => record('FeatureLevelRecord', 0, { name, featureLevel })
    t.equal(replay(base, level('kraft.version', 1)).image.features.levels.size, 0)
    t.throws(() => replay(base, level('group.version', 9)), /group.version/)
    t.throws(() => replay(base, level('nobody.knows', 1)), /nobody.knows/)
  },
)

t.test(
  'replaying a metadata record fails if the record refers to an unknown topic or partition, or creates a topic whose id is already in use',
  async (t) => {
    t.throws(() => replay(base, change(0, {}, OTHER)))
    t.throws(() => replay(base, change(5)))
    t.throws(() => replay(base, record('RemoveTopicRecord', 0, { topicId: OTHER })))
    t.throws(() => replay(base, topic()), /already in use/)
    t.throws(() => replay(EMPTY_IMAGE, topic(), partition(1)), /has no partition 0/)
  },
)

t.test('a new metadata image reuses the unchanged objects of the previous image', async (t) => {
  const { image } = replay(base, change(0, { leader: 2 }))
  t.equal(image.cluster, base.cluster)
  t.equal(image.configs, base.configs)
  t.equal(image.topics.byId.get(ID)!.partitions.get(1), base.topics.byId.get(ID)!.partitions.get(1))
  t.equal(replay(base, record('NoOpRecord', 0, {})).image.topics, base.topics)
})
