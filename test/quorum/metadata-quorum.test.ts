import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import t from 'tap'
import { decodeQuorumState, encodeQuorumState } from '../../protocol/checkpoint/quorum-state.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { encodeMetadataRecord } from '../../protocol/metadata/index.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { defaultsOf } from '../../src/base/config.ts'
import { DiskError } from '../../src/base/disk.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { System } from '../../src/base/ports.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { freshFeatureRecords } from '../../src/controller/features.ts'
import { KillableSystem } from '../../src/entry/library/killable-system.ts'
import { createLogEnvironment } from '../../src/log/shared/environment.ts'
import { imageRecords } from '../../src/metadata/image-records.ts'
import { record } from '../../src/metadata/record.ts'
import { Measurements } from '../../src/node/metrics/measurements.ts'
import { quorumMetrics } from '../../src/node/metrics/quorum.ts'
import { decodeBatches } from '../../src/quorum/batches.ts'
import { type QuorumConfig, quorumConfig } from '../../src/quorum/config.ts'
import { MetadataQuorum, type QuorumOptions } from '../../src/quorum/metadata-quorum.ts'
import { encodeSnapshot, listSnapshots, snapshotName } from '../../src/quorum/snapshot.ts'
import type { VoterSet } from '../../src/raft/types.ts'
import { KRAFT_VERSIONS } from '../../src/raft/voters.ts'
import { createMemorySystem, type MemorySystem } from '../../src/testing/memory-system.ts'
import {
  CLUSTER_ID,
  controllerOver,
  createRequest,
  directoryOf,
  heartbeatOf,
  newTopic,
  registrationOf,
} from '../controller/harness.ts'
import { fetchSnapshot, partitionOf } from '../raft/request-helpers.ts'
import { LogFiles } from './log-files.ts'

const DIR = '/disk/data'
const LOG_DIR = `${DIR}/__cluster_metadata-0`
const endpoints = [{ name: 'CONTROLLER', host: 'localhost', port: 9093 }]

function world(seed = 1): MemorySystem {
  const system = createMemorySystem(seed)
  system.disk.makeDir(DIR)
  system.disk.syncDir('/disk')
  return system
}

/** Opens and starts a quorum whose only voter is this node, so that the node becomes leader at once. */
function open(system: Omit<System, 'network'>, change: Partial<QuorumOptions> = {}): MetadataQuorum {
  const quorum = loaded(system, change)
  quorum.start()
  return quorum
}

function loaded(system: Omit<System, 'network'>, change: Partial<QuorumOptions> = {}): MetadataQuorum {
  return MetadataQuorum.open({
    environment: createLogEnvironment(system, silentLogger),
    dir: DIR,
    nodeId: 1,
    directoryId: directoryOf(1),
    clusterId: CLUSTER_ID,
    isController: true,
    peers: undefined,
    config: defaultsOf(quorumConfig),
    hasOtherControllers: false,
    endpoints,
    freshRecords: freshFeatureRecords,
    onFailure: (cause) => {
      // Disk errors with these codes are expected after a simulated crash. Any other failure fails the test.
      if (!(cause instanceof DiskError && ['EBADF', 'EKILLED'].includes(cause.code))) throw cause
    },
    ...change,
  })
}

const topic = (name: string) =>
  record('TopicRecord', 0, { name, topicId: Buffer.alloc(16, name).toString('base64url') })
const namesOf = (quorum: MetadataQuorum) => [...quorum.loader.image.topics.byName.keys()].sort()

/**
 * Activates a controller on the quorum, registers broker 1 with the controller, and sends that broker's first
 * heartbeat.
 */
async function live(quorum: MetadataQuorum, system: Omit<System, 'network'>, life = 0) {
  const { loader } = quorum
  const kraftVersion = () => quorum.kraftVersion
  const controller = controllerOver(quorum, { image: loader.image, system, kraftVersion, isOnlyVoter: true })
  await controller.activate(quorum.bootstrapRecords, loader.transactionOpen)
  const { brokerEpoch = -1n } = await controller.registerBroker(registrationOf(1, life), 4)
  await controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, loader.image.offset))
  return controller
}

const imageOf = (quorum: MetadataQuorum): MetadataRecord[] => [...imageRecords(quorum.loader.image)]

/**
 * Returns the offset, the epoch and the record types of each batch in the metadata log. The type of a control record is
 * given as its numeric id.
 */
function contents(quorum: MetadataQuorum) {
  return [...quorum.log.batches(0)].flatMap((bytes) =>
    [...decodeBatches(bytes)].map((batch) => ({
      offset: batch.baseOffset,
      epoch: batch.epoch,
      types: batch.records.map(({ type }) => type),
    })),
  )
}

t.test(
  'a quorum that starts in an empty directory creates the files of Apache Kafka, and quorum-progress',
  async (t) => {
    const system = world()
    const quorum = open(system)
    t.strictSame(
      [...system.disk.files().keys()].filter((file) => !/\.(index|timeindex|txnindex)$/.test(file)),
      [
        `${LOG_DIR}/00000000000000000000-0000000000.checkpoint`,
        `${LOG_DIR}/00000000000000000000.log`,
        `${LOG_DIR}/partition.metadata`,
        `${LOG_DIR}/quorum-progress`,
        `${LOG_DIR}/quorum-state`,
        `${DIR}/bootstrap.checkpoint`,
      ],
    )
    t.strictSame(contents(quorum), [{ offset: 0, epoch: 1, types: [2, 5, 6] }])
    t.match(quorum, {
      epoch: 1,
      kraftVersion: 1,
      nextOffset: 3,
      voters: [{ id: 1, directoryId: directoryOf(1), endpoints }],
    })
    t.strictSame(quorum.bootstrapRecords, freshFeatureRecords())
    await live(quorum, system)
    t.equal(system.disk.readFile(`${LOG_DIR}/leader-epoch-checkpoint`).toString(), '0\n1\n1 0\n')
    t.strictSame(contents(quorum).slice(1, 2), [
      {
        offset: 3,
        epoch: 1,
        types: [
          'BeginTransactionRecord',
          ...new Array(6).fill('FeatureLevelRecord'),
          'ConfigRecord',
          'EndTransactionRecord',
        ],
      },
    ])
  },
)

t.test('the quorum-state file stores the leader id and the leader epoch', async (t) => {
  const system = world()
  open(system)
  const text = system.disk.readFile(`${LOG_DIR}/quorum-state`).toString()
  t.equal(
    text,
    '{"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}',
  )
})

t.test('a quorum with static voters uses kraft.version 0 and does not write its voters into the log', async (t) => {
  const system = world()
  const config = { ...defaultsOf(quorumConfig), 'controller.quorum.voters': ['1@localhost:9093'] }
  for (const epoch of [1, 2]) {
    const quorum = open(system, { config })
    t.match(quorum, { kraftVersion: 0, epoch })
    t.strictSame(contents(quorum).at(-1), { offset: epoch - 1, epoch, types: [2] })
    await quorum.close()
  }
  const state = decodeQuorumState(system.disk.readFile(`${LOG_DIR}/quorum-state`).toString())
  t.match(state, { version: 0, currentVoters: [1], leaderEpoch: 2 })
  t.notOk(system.disk.exists(`${LOG_DIR}/${snapshotName({ offset: 0, epoch: 0 })}`))
})

t.test(
  'a commit first updates the metadata image, then calls the commit listeners, and then resolves the append',
  async (t) => {
    const system = world()
    const quorum = open(system)
    const seen: string[] = []
    quorum.loader.subscribe((_, image) => seen.push(`image ${image.offset}`))
    quorum.onCommit((records, offset, epoch) => seen.push(`commit ${records.length} ${offset} ${epoch}`))
    const appends = [quorum.append([topic('a'), topic('b')]), quorum.append([topic('c')])].map((append) =>
      append.then((offset) => seen.push(`answer ${offset}`)),
    )
    t.equal(quorum.nextOffset, 6, 'offsets are assigned at once')
    t.strictSame(seen, [])
    await Promise.all(appends)
    t.strictSame(seen, ['image 4', 'commit 2 4 1', 'image 5', 'commit 1 5 1', 'answer 4', 'answer 5'])
    t.equal(quorum.highWatermark, 6)
  },
)

t.test('several appends are flushed to disk together', async (t) => {
  const system = world()
  const quorum = open(system)
  await quorum.append([topic('first')])
  let syncs = 0
  system.disk.hook = ({ kind }) => {
    if (kind === 'sync') syncs++
    return undefined
  }
  await Promise.all(Array.from({ length: 100 }, (_, i) => quorum.append([topic(`t${i}`)])))
  t.ok(syncs <= 8, `${syncs} fsyncs for 100 appends`)
})

t.test('a record is committed only after it is synced', async (t) => {
  const system = world()
  const quorum = open(system)
  const append = quorum.append([topic('a')])
  t.strictSame(namesOf(quorum), [])
  await append
  t.ok(quorum.log.recoveryPoint > 3)
})

t.test('a restart restores the metadata image and raises the leader epoch', async (t) => {
  const machine = world()
  for (let life = 0; life < 4; life++) {
    const system = new KillableSystem(machine)
    const quorum = open(system)
    t.equal(quorum.epoch, 2 * life + 1)
    const controller = await live(quorum, system, life)
    const brokerEpoch = BigInt(controller.image.cluster.brokers.get(1)!.epoch)
    await controller.createTopics(createRequest(newTopic(`t${life}`, { numPartitions: 3 })))
    await controller.allocateProducerIds({ brokerId: 1, brokerEpoch })
    const before = imageOf(quorum)
    if (life % 2 === 0) await quorum.close()
    system.kill()
    machine.disk.crash('written')
    const next = new KillableSystem(machine)
    const again = open(next)
    t.strictSame(imageOf(again), before, `life ${life}`)
    t.strictSame([again.loader.image.offset, again.loader.image.epoch], [controller.image.offset, 2 * life + 1])
    t.strictSame(again.bootstrapRecords, [], 'the log has the features')
    next.kill()
    machine.disk.crash('written')
  }
})

t.test(
  'the metadata lag is 0 after a restart, because control records, which are never applied to the metadata image, do not count as lag',
  async (t) => {
    const system = world()
    const times = new Measurements(system.clock)
    const lagOf = (quorum: MetadataQuorum) =>
      quorumMetrics(quorum, times, 0).find(({ name }) => name.endsWith('last_applied_record_lag'))!.samples[0]!.value
    const first = open(system)
    await first.append([topic('a')])
    await first.close()
    const quorum = open(system)
    t.equal(lagOf(quorum), 0, 'before the first commit')
    await system.time.run(100)
    t.equal(lagOf(quorum), 0, 'after the first commit')
  },
)

t.test('a restart restores the metadata image from a real disk', async (t) => {
  const dir = mkdtempSync(path.join(tmpdir(), 'odradek-quorum-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const system = createSystem()
  const first = open(system, { dir })
  const controller = await live(first, system)
  await controller.createTopics(createRequest(newTopic('t', { numPartitions: 3 })))
  const before = imageOf(first)
  await first.close()
  const second = open(system, { dir })
  t.strictSame(imageOf(second), before)
  t.equal(second.epoch, 2)
  await live(second, system, 1)
  t.match(second.loader.image.topics.byName.get('t')!.partitions.get(2), { leader: 1, leaderEpoch: 2 })
  await second.close()
})

t.test('acknowledged records survive a crash at any disk operation, and no leader epoch is used twice', async (t) => {
  let steps = Number.POSITIVE_INFINITY
  for (let stopAt = 0; stopAt < steps; stopAt++) {
    const system = world()
    const epochs = new Set<number>()
    let acknowledged: string[] = []
    let step = 0
    system.disk.hook = ({ kind }) => {
      if (kind === 'lock') return undefined
      return step++ >= stopAt ? new DiskError('EIO', 'the machine has stopped') : undefined
    }
    try {
      for (let life = 0; life < 2; life++) {
        const quorum = open(system, { onFailure: () => {} })
        for (const name of ['a', 'b']) {
          await quorum.append([topic(`${name}${life}`)])
          acknowledged = [...acknowledged, `${name}${life}`]
          epochs.add(quorum.epoch)
        }
        await quorum.close()
      }
      steps = Math.min(steps, step)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
    }
    system.disk.hook = undefined
    system.disk.crash('synced')
    const quorum = open(system)
    const found = namesOf(quorum)
    if (!acknowledged.every((name) => found.includes(name))) {
      t.fail(`stopped at step ${stopAt}: acknowledged ${acknowledged}, found ${found}`)
    }
    if (epochs.has(quorum.epoch)) t.fail(`stopped at step ${stopAt}: epoch ${quorum.epoch} is used twice`)
    await live(quorum, system)
    if (quorum.loader.image.features.metadataVersion !== 33) t.fail(`stopped at step ${stopAt}: no features`)
  }
  t.ok(steps > 20 && steps < 1000, `${steps} steps`)
})

t.test('after a disk failure, appends are rejected and the node stops', async (t) => {
  const system = world()
  const failures: unknown[] = []
  const quorum = open(system, { onFailure: (cause) => failures.push(cause) })
  await quorum.append([topic('a')])
  const broken = new DiskError('EIO', 'no more')
  system.disk.hook = ({ kind }) => (kind === 'sync' ? broken : undefined)
  await t.rejects(quorum.append([topic('b')]), broken)
  t.ok(failures.includes(broken))
  t.strictSame(namesOf(quorum), ['a'], 'an uncommitted record is not visible')
  system.disk.hook = undefined
  await t.rejects(quorum.append([topic('c')]))
})

t.test('pending calls settle when the quorum is closed or fails', async (t) => {
  for (const ending of ['closed', 'failed'] as const) {
    const system = world()
    const quorum = open(system, { onFailure: () => {} })
    const asked: Promise<unknown>[] = []
    quorum.onCommit(() => {
      // The test needs calls that are still pending. This listener runs while Raft is processing a commit, so the two
      // calls below stay pending until Raft has finished.
      asked.push(quorum.resign(), quorum.upgradeKRaftVersion(1, { validateOnly: false }))
      if (ending === 'failed') throw new Error('the listener failed')
      void quorum.close()
    })
    const appended = quorum.append([topic('a')]).catch(() => {})
    await system.time.run(10)
    const { length } = asked
    let settled = 0
    for (const promise of asked) promise.then(() => settled++)
    await system.time.run(1)
    t.strictSame([length, settled], [2, 2], ending)
    await appended
  }
})

t.test(
  'a new controller aborts an open metadata transaction, and the changes of that transaction never reach the metadata image',
  async (t) => {
    const system = world()
    const quorum = open(system)
    await quorum.append([topic('a')])
    await quorum.append([record('BeginTransactionRecord', 0, { name: 'x' }), topic('b')])
    system.disk.crash('written')
    const again = open(system)
    t.strictSame([namesOf(again), again.loader.transactionOpen], [['a'], true])
    const controller = controllerOver(again, { image: again.loader.image, system })
    await controller.activate(again.bootstrapRecords, again.loader.transactionOpen)
    t.notOk(again.loader.transactionOpen)
    t.strictSame(namesOf(again), ['a'])
    t.equal(again.loader.image.features.metadataVersion, 33, 'the features were still to be written')
  },
)

t.test('if the quorum-state file is missing, the leader epoch continues from the last epoch in the log', async (t) => {
  const system = world()
  await open(system).close()
  await open(system).close()
  system.disk.remove(`${LOG_DIR}/quorum-state`)
  t.equal(open(system).epoch, 3)
})

t.test('a quorum-state file that cannot be parsed is reported, and no epoch is used twice', async (t) => {
  const system = world()
  await open(system).close()
  for (const [index, text] of ['', '{', '{"leaderId":1}', '\0\0'].entries()) {
    system.disk.replaceFile(`${LOG_DIR}/quorum-state`, text)
    const quorum = open(system)
    t.same([quorum.epoch, quorum.damage.map(({ file }) => file)], [index + 2, [path.join(LOG_DIR, 'quorum-state')]])
    await quorum.close()
  }
})

t.test(
  'the bootstrap records that kafka-storage 4.4 writes are read from the checkpoint at offset 0, epoch 0',
  async (t) => {
    const checkpoint = path.join(LOG_DIR, snapshotName({ offset: 0, epoch: 0 }))
    const formatted = [
      record('FeatureLevelRecord', 0, { name: 'metadata.version', featureLevel: 27 }),
      record('UserScramCredentialRecord', 0, {
        name: 'alice',
        mechanism: 1,
        salt: Buffer.from('s'),
        storedKey: Buffer.from('k'),
        serverKey: Buffer.from('k'),
        iterations: 4096,
      }),
    ]
    const format = (voters: VoterSet | undefined) => {
      const system = world()
      system.disk.makeDir(LOG_DIR)
      const content = { records: formatted, voters, lastTimestamp: 0, nowMs: 0, epoch: 0 }
      system.disk.replaceFile(checkpoint, encodeSnapshot(content))
      return system
    }
    const isStatic = { config: { ...defaultsOf(quorumConfig), 'controller.quorum.voters': ['1@localhost:9093'] } }
    const voter = { id: 1, directoryId: directoryOf(1), endpoints, kRaftVersionFeature: KRAFT_VERSIONS }
    for (const [what, voters, change] of [
      ['static voters', undefined, isStatic],
      ['--standalone', [voter], {}],
      ['--no-initial-controllers', undefined, {}],
    ] as const) {
      const system = format(voters)
      const quorum = open(system, change)
      t.strictSame(quorum.bootstrapRecords, formatted, what)
      t.notOk(system.disk.exists(`${DIR}/bootstrap.checkpoint`))
      await live(quorum, system)
      const { features, security } = quorum.loader.image
      t.strictSame([features.metadataVersion, [...security.scram.keys()]], [27, ['1:alice']])
      await quorum.close()
    }
  },
)

t.test(
  'a node with an invalid quorum configuration or metadata directory refuses to start, and the error gives the reason',
  async (t) => {
    const refuses = (change: Partial<QuorumConfig>, message: RegExp, more: Partial<QuorumOptions> = {}) => {
      const config = { ...defaultsOf(quorumConfig), ...change }
      t.throws(() => loaded(world(), { config, ...more }), { name: 'QuorumError', message })
    }
    refuses(
      { 'controller.quorum.voters': ['2@a:9093', '3@b:9093'] },
      /controller 1 is not in controller.quorum.voters, which has 2, 3/,
    )
    refuses({ 'controller.quorum.voters': ['1@a'] }, /expected host:port, not a/)
    refuses({ 'controller.quorum.voters': ['a:9093'] }, /expected id@host:port/)
    refuses({ 'controller.quorum.voters': ['1@0.0.0.0:9093'] }, /other nodes cannot connect to 0.0.0.0/)
    refuses({ 'controller.quorum.bootstrap.servers': ['a:b'] }, /expected host:port/)
    refuses({}, /no address of a controller is configured/, { isController: false })
    const system = world()
    await open(system).close()
    t.throws(() => open(system, { directoryId: directoryOf(2) }), /directory id/)
    const last = { leaderId: 1, leaderEpoch: 2 ** 31 - 1, votedId: -1, votedDirectoryId: ZERO_UUID, currentVoters: [] }
    system.disk.replaceFile(`${LOG_DIR}/quorum-state`, encodeQuorumState(last, 1))
    t.throws(() => open(system), { name: 'QuorumError', message: /epoch 2147483647, the last/ })
  },
)

for (const [errorCode, what] of [
  [ErrorCode.INCONSISTENT_CLUSTER_ID, /because it belongs to another cluster/],
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, /is not in its super.users/],
] as const) {
  t.test(
    `if other controllers reject a node's requests with error ${errorCode}, the node logs one warning for each of those controllers`,
    async (t) => {
      const system = world()
      const warnings: unknown[] = []
      const warn = (message: string, fields: unknown) => {
        t.match(message, what)
        warnings.push(fields)
      }
      let asked = 0
      const send = async () => {
        asked++
        return { errorCode, topics: [], responses: [], nodeEndpoints: [] } as never
      }
      const voters = ['1@localhost:9093', '2@b:9093', '3@c:9093']
      const quorum = open(system, {
        environment: createLogEnvironment(system, { ...silentLogger, warn }),
        config: { ...defaultsOf(quorumConfig), 'controller.quorum.voters': voters },
        peers: { send, close: () => {} },
      })
      await system.time.run(10_000)
      t.ok(asked > 4)
      t.strictSame(
        warnings.toSorted((one, other) => JSON.stringify(one).localeCompare(JSON.stringify(other))),
        [
          { node: 2, address: 'b:9093', clusterId: CLUSTER_ID },
          { node: 3, address: 'c:9093', clusterId: CLUSTER_ID },
        ],
      )
      await quorum.close()
    },
  )
}

t.test('a leader writes a new voter set into the log if its own endpoints have changed', async (t) => {
  const system = world()
  await open(system).close()
  const same = open(system)
  t.strictSame(contents(same).at(-1)!.types, [2])
  await same.close()
  const moved = open(system, { endpoints: [{ name: 'CONTROLLER', host: 'localhost', port: 19093 }] })
  t.strictSame(contents(moved).at(-1)!.types, [2, 5, 6])
  await moved.close()
  const still = open(system, { endpoints: [{ name: 'CONTROLLER', host: 'localhost', port: 19093 }] })
  t.strictSame(contents(still).at(-1)!.types, [2])
})

t.test('a restart reads the latest snapshot and the log records that follow it', async (t) => {
  const system = world()
  const quorum = open(system)
  const controller = await live(quorum, system)
  await controller.createTopics(createRequest(newTopic('a', { numPartitions: 2 })))
  const { image } = quorum.loader
  const before = imageOf(quorum)
  const id = { offset: image.offset + 1, epoch: image.epoch }
  const content = {
    records: imageRecords(image),
    voters: quorum.voters,
    lastTimestamp: 5,
    nowMs: 6,
    epoch: image.epoch,
  }
  system.disk.replaceFile(path.join(LOG_DIR, snapshotName(id)), encodeSnapshot(content))
  system.disk.replaceFile(path.join(LOG_DIR, `${snapshotName(id)}.part`), 'half')
  await controller.createTopics(createRequest(newTopic('b')))
  await quorum.close()
  const both = open(system)
  t.strictSame(namesOf(both), ['a', 'b'])
  t.strictSame(listSnapshots(system.disk, LOG_DIR), [{ offset: 0, epoch: 0 }, id])
  t.notOk(system.disk.exists(path.join(LOG_DIR, `${snapshotName(id)}.part`)), 'the incomplete snapshot is removed')
  both.log.truncateFullyAndStartAt(id.offset)
  system.disk.remove(`${LOG_DIR}/quorum-progress`)
  system.disk.crash('written')
  const alone = open(system)
  t.strictSame(imageOf(alone), before, 'from the snapshot alone')
  t.equal(alone.kraftVersion, 1)
  t.ok(alone.epoch > image.epoch)
})

t.test(
  'a node refuses to start if its metadata log begins above offset 0 and no snapshot covers the earlier records',
  async (t) => {
    const system = world()
    const quorum = open(system)
    quorum.log.truncateFullyAndStartAt(10)
    system.disk.crash('written')
    t.throws(() => open(system), /a segment or a snapshot is missing/)
  },
)

t.test('a single node refuses a truncated or damaged snapshot if its log lacks the records', async (t) => {
  const system = world()
  const quorum = open(system)
  await quorum.append([topic('a')])
  const { image } = quorum.loader
  await quorum.close()
  const id = { offset: image.offset + 1, epoch: image.epoch }
  const content = {
    records: imageRecords(image),
    voters: quorum.voters,
    lastTimestamp: 5,
    nowMs: 6,
    epoch: image.epoch,
  }
  const whole = encodeSnapshot(content)
  const footerBytes = [...batches(whole)].at(-1)!.sizeInBytes
  const flipped = Buffer.from(whole)
  flipped[whole.length >> 1]! ^= 0xff
  const bad = [Buffer.alloc(0), whole.subarray(0, -footerBytes), whole.subarray(0, -7), flipped]
  const file = path.join(LOG_DIR, snapshotName({ ...id, offset: id.offset + 1000 }))
  for (const bytes of bad) {
    system.disk.replaceFile(file, bytes)
    t.throws(() => open(system), { name: 'QuorumError', message: `the metadata log is damaged in ${file}` })
  }
  system.disk.remove(file)
  t.strictSame(namesOf(open(system)), ['a'], 'the log is unchanged')
})

t.test('a snapshot has at most 10,000 records in a batch', async (t) => {
  const records = Array.from({ length: 25_000 }, (_, i) => record('NoOpRecord', 0, { i } as never))
  const bytes = encodeSnapshot({ records, voters: undefined, lastTimestamp: 0, nowMs: 0, epoch: 2 })
  t.strictSame(
    [...decodeBatches(bytes)].map((batch) => [batch.control, batch.baseOffset, batch.records.length, batch.epoch]),
    [
      [true, 0, 1, 2],
      [false, 1, 10_000, 2],
      [false, 10_001, 10_000, 2],
      [false, 20_001, 5_000, 2],
      [true, 25_001, 1, 2],
    ],
  )
})

// These bytes were written by kafka-storage of Apache Kafka 4.3.0 with `format --standalone`.
const APACHE_BOOTSTRAP =
  'AAAAAAAAAAAAAABHAAAAAAKJNnIXACAAAAAAAAABogRj5AoAAAGiBGPkCv//////////////////AAAAASoAAAAIAAAAAxYAAAAA' +
  'AAAAAAAAAAAAAAAAAAAAAQAAAPEAAAAAAgdkSI4AAAAAAAUAAAGiBGPkJQAAAaIEY+Ql//////////////////8AAAAGOgAAAAEu' +
  'AQwAEW1ldGFkYXRhLnZlcnNpb24AHgAAWgAAAgFOAQwAIWVsaWdpYmxlLmxlYWRlci5yZXBsaWNhcy52ZXJzaW9uAAEAADQAAAQB' +
  'KAEMAA5ncm91cC52ZXJzaW9uAAEAADQAAAYBKAEMAA5zaGFyZS52ZXJzaW9uAAEAADgAAAgBLAEMABBzdHJlYW1zLnZlcnNpb24A' +
  'AQAAQAAACgE0AQwAFHRyYW5zYWN0aW9uLnZlcnNpb24AAgAAAAAAAAAAAAcAAAA/AAAAAAL3uzhPACAAAAAAAAABogRj5CYAAAGi' +
  'BGPkJv//////////////////AAAAARoAAAAIAAAABAYAAAAA'
const APACHE_VOTERS =
  'AAAAAAAAAAAAAACaAAAAAAJ8J9rnACAAAAACAAABogRj5D4AAAGiBGPkPv//////////////////AAAAAyoAAAAIAAAAAxYAAAAA' +
  'AaIEY+Q0AAAeAAACCAAAAAUKAAAAAQAAggEAAAQIAAAABm4AAAIAAAAB7k6e8qTgTeCTG/sG+AALVgILQ09OVFJPTExFUgpsb2Nh' +
  'bGhvc3RzNQAAAAABAAAAAAAAAAAAAAADAAAAPwAAAAACEeO6xAAgAAAAAAAAAaIEY+REAAABogRj5ET//////////////////wAA' +
  'AAEaAAAACAAAAAQGAAAAAA=='

/** Returns the batches without their timestamps. */
const withoutTimes = (bytes: Buffer) =>
  [...decodeBatches(bytes)].map((batch) => ({
    ...batch,
    timestamp: 0,
    records: batch.records.map(({ type, value }) => ({ type, ...value, lastContainedLogTimestamp: 0 })),
  }))

/** Feature levels that kafka-storage 4.3 writes. */
const APACHE_RECORDS = Object.entries({
  'metadata.version': 30,
  'eligible.leader.replicas.version': 1,
  'group.version': 1,
  'share.version': 1,
  'streams.version': 1,
  'transaction.version': 2,
}).map(([name, featureLevel]) => record('FeatureLevelRecord', 0, { name, featureLevel }))

t.test('the files of a formatted directory equal those of Apache Kafka 4.3, except for their timestamps', async (t) => {
  const theirs = Buffer.from(APACHE_BOOTSTRAP, 'base64')
  const theirVoters = Buffer.from(APACHE_VOTERS, 'base64')
  const directoryId = '7k6e8qTgTeCTG_sG-AALVg'
  const system = world()
  const freshRecords = () => APACHE_RECORDS
  open(system, { freshRecords, directoryId, endpoints: [{ name: 'CONTROLLER', host: 'localhost', port: 29493 }] })
  const ours = system.disk.readFile(`${DIR}/bootstrap.checkpoint`)
  const ourVoters = system.disk.readFile(path.join(LOG_DIR, snapshotName({ offset: 0, epoch: 0 })))
  t.strictSame(withoutTimes(ours), withoutTimes(theirs))
  t.strictSame(withoutTimes(ourVoters), withoutTimes(theirVoters))
  t.strictSame([ours.length, ourVoters.length], [theirs.length, theirVoters.length])
})

t.test('a directory that Apache Kafka has formatted is used unchanged', async (t) => {
  const system = world()
  system.disk.makeDir(LOG_DIR)
  system.disk.replaceFile(`${DIR}/bootstrap.checkpoint`, Buffer.from(APACHE_BOOTSTRAP, 'base64'))
  const voters = path.join(LOG_DIR, snapshotName({ offset: 0, epoch: 0 }))
  system.disk.replaceFile(voters, Buffer.from(APACHE_VOTERS, 'base64'))
  const freshRecords = () => t.fail('the directory is already formatted') as never
  t.throws(() => open(system, { freshRecords }), /directory id/, 'directory id of another disk')
  const quorum = open(system, { freshRecords, directoryId: '7k6e8qTgTeCTG_sG-AALVg' })
  t.strictSame(contents(quorum), [{ offset: 0, epoch: 1, types: [2, 5, 6] }])
  t.strictSame(quorum.bootstrapRecords, APACHE_RECORDS)
})

t.test('a damaged segment is replaced only once the image has all of its records', async (t) => {
  const quorum = loaded(world())
  const replace = () => quorum.replaceIfCommitted({ file: quorum.log.segments[0]!.path, reason: 'damaged', start: 0 })
  t.equal(await replace(), false, 'before the start')
  quorum.start()
  await quorum.append([topic('a')])
  const appended = quorum.append([record('BeginTransactionRecord', 0, { name: null }), topic('b')])
  t.equal(await replace(), false, 'before a commit')
  await appended
  t.equal(await replace(), false, 'in a transaction')
  t.strictSame([quorum.log.logStartOffset, quorum.imageLag], [0, 2])
  await quorum.append([record('EndTransactionRecord', 0, {})])
  t.equal(await replace(), true)
  t.equal(quorum.log.logStartOffset, quorum.nextOffset)
})

t.test('a snapshot that becomes unreadable during a download yields no bytes, and is written anew', async (t) => {
  const system = world()
  const config = { ...defaultsOf(quorumConfig), 'metadata.log.max.record.bytes.between.snapshots': 1 }
  const quorum = open(system, { config })
  await quorum.append([topic('a')])
  await system.time.run(10)
  const id = quorum.snapshots.ids.at(-1)!
  const body = { clusterId: null, ...fetchSnapshot(quorum.epoch, id, 10) }
  const part = async () =>
    partitionOf((await quorum.handle(59, 1, body, { listener: 'CONTROLLER' })) as never).unalignedRecords as Buffer
  system.disk.failReads(quorum.snapshots.pathOf(id), { start: 10, end: 11 })
  t.strictSame([(await part()).length, (await part()).length], [0, 10])
})

t.test('a metadata record with a key, a header or no value is refused, and not skipped', async (t) => {
  const valid = { timestamp: 0, key: null, value: encodeMetadataRecord(topic('a')) }
  for (const change of [{ key: Buffer.of(1) }, { value: null }, { headers: [{ key: 'h', value: null }] }])
    t.throws(
      () => [...decodeBatches(buildBatch({ records: [{ ...valid, ...change }] }))],
      /has a key, headers or no value/,
    )
})

t.test('an intact batch that cannot be decoded fails the start, and stays in the log', async (t) => {
  const files = new LogFiles(world(), DIR)
  const file = files.segment(0, [1, topic('a')])
  const records = [{ timestamp: 7, key: Buffer.of(0, 0, 0, 6), value: Buffer.of(0, 0, 9) }]
  const bytes = Buffer.concat([
    files.disk.peek(file),
    buildBatch({ baseOffset: 2, leaderEpoch: 1, isControl: true, records }),
  ])
  files.disk.tamper(file, bytes)
  t.throws(() => loaded(files.system), { message: /metadata in .* cannot be read/ })
  t.same(files.disk.peek(file), bytes)
})
