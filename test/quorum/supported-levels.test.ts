import t from 'tap'
import { FEATURE, METADATA_VERSION } from '../../src/metadata/features.ts'
import { record } from '../../src/metadata/record.ts'
import { encodeRecords } from '../../src/quorum/batches.ts'
import { ensureDirSupported } from '../../src/quorum/directory-check.ts'
import { encodeSnapshot, snapshotName } from '../../src/quorum/snapshot.ts'
import { SnapshotStore } from '../../src/quorum/snapshot-store.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { DIR, LOG_DIR, QuorumCluster, topic } from './cluster.ts'

const levelOf = (featureLevel: number, name: string = FEATURE.METADATA_VERSION) =>
  record('FeatureLevelRecord', 0, { name, featureLevel })
const known = levelOf(METADATA_VERSION.LATEST)
const newer = levelOf(METADATA_VERSION.LATEST + 1)
const place = { leaderEpoch: 1, timestamp: 0 }
const snapshotOf = (...records: (typeof known)[]) =>
  encodeSnapshot({ records, voters: undefined, lastTimestamp: 0, nowMs: 0, epoch: 1 })

function diskWith(files: Readonly<Record<string, Buffer>>): MemoryDisk {
  const disk = new MemoryDisk({ wallMs: () => 0 })
  disk.makeDir(LOG_DIR)
  for (const [name, bytes] of Object.entries(files)) disk.replaceFile(`${DIR}/${name}`, bytes)
  return disk
}

const SEGMENT = '__cluster_metadata-0/00000000000000000000.log'
const SNAPSHOT = `__cluster_metadata-0/${snapshotName({ offset: 9, epoch: 1 })}`
const FORMATTED = `__cluster_metadata-0/${snapshotName({ offset: 0, epoch: 0 })}`

t.test(
  'a metadata directory that records an unsupported feature level is refused, and its files are not changed',
  async (t) => {
    const batchesOf = (...records: (typeof known)[]) =>
      Buffer.concat(records.map((one, baseOffset) => encodeRecords([one, topic('t')], { ...place, baseOffset })))
    for (const [what, files] of Object.entries({
      'in the log': { [SEGMENT]: batchesOf(known, newer) },
      'in a snapshot': { [SNAPSHOT]: snapshotOf(newer) },
      'in the log above a snapshot': { [SNAPSHOT]: snapshotOf(known), [SEGMENT]: batchesOf(known, newer) },
      'as formatted by 4.4': { [FORMATTED]: snapshotOf(newer) },
      'as formatted by 4.3': { 'bootstrap.checkpoint': snapshotOf(newer) },
      'an unknown feature': { [SEGMENT]: batchesOf(levelOf(1, 'new.version')) },
    })) {
      const disk = diskWith(files)
      const before = [...disk.files()].map(([name, bytes]) => [name, String(bytes)])
      t.throws(
        () => ensureDirSupported(disk, DIR),
        { name: 'QuorumError', message: /^The cluster uses .*\/disk\/data/ },
        what,
      )
      t.strictSame(
        [...disk.files()].map(([name, bytes]) => [name, String(bytes)]),
        before,
      )
    }
  },
)

t.test(
  'the startup check of feature levels in the metadata directory does not throw for a damaged log or for an obsolete bootstrap.checkpoint file',
  async (t) => {
    const log = encodeRecords([known], place)
    for (const [what, files] of Object.entries({
      'empty directory': {},
      'a log at the newest level': { [SEGMENT]: log },
      'an incomplete last batch': { [SEGMENT]: Buffer.concat([log, log.subarray(0, 50)]) },
      damage: { [SEGMENT]: Buffer.concat([log, Buffer.alloc(100, 1)]) },
      'bootstrap.checkpoint beside a log': { [SEGMENT]: log, 'bootstrap.checkpoint': snapshotOf(levelOf(1)) },
    }))
      t.doesNotThrow(() => ensureDirSupported(diskWith(files), DIR), what)
  },
)

t.test(
  'a follower that fetches a record with an unsupported feature level stops without writing that record to its log',
  async (t) => {
    const cluster = new QuorumCluster({ voters: [1, 2] })
    cluster.startAll()
    const leader = await cluster.elected()
    await cluster.settled()
    const follower = cluster.nodes.find((node) => node !== leader)!
    const { bytes } = follower
    leader.quorum.append([newer]).catch(() => {})
    await cluster.until(() => follower.failure !== undefined, 'the refusal')
    t.match(follower.failure, { name: 'QuorumError', message: /^The cluster uses metadata.version at level/ })
    t.equal(follower.bytes, bytes)
  },
)

t.test('a downloaded snapshot with an unsupported feature level is removed', async (t) => {
  const disk = diskWith({})
  const store = new SnapshotStore({ disk, random: new SeededRandom(1) }, LOG_DIR)
  const id = { offset: 9, epoch: 1 }
  store.take({ step: 'begin', id })
  store.take({ step: 'write', id, position: 0, bytes: snapshotOf(newer) })
  t.throws(() => store.take({ step: 'install', id }), { name: 'QuorumError' })
  t.strictSame([disk.files().size, store.ids], [0, []])
})
