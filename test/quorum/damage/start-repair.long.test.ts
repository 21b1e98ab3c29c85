import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { SET_ASIDE_DIR } from '../../../src/log/shared/set-aside.ts'
import { CommittedBatches } from '../../../src/quorum/committed-batches.ts'
import { ProgressStore } from '../../../src/quorum/damage/progress-store.ts'
import { restoreElection } from '../../../src/quorum/damage/restore-election.ts'
import { surveyLog } from '../../../src/quorum/damage/survey.ts'
import { MetadataLog } from '../../../src/quorum/metadata-log.ts'
import { QuorumStateStore } from '../../../src/quorum/quorum-state-store.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { DIR, LOG_DIR } from '../cluster.ts'
import {
  batchAt,
  create,
  DAMAGE,
  diskWith,
  environmentOf,
  filesOf,
  flip,
  isKilledAt,
  killAll,
  running,
  SEGMENT,
  SNAPSHOT_EACH_BATCH,
  snapshotsOf,
} from './harness.ts'

/** Returns the files of a stopped voter. With `snapshots`, the topics a to c are in snapshots, and d only in the log. */
async function stopped({ snapshots }: { snapshots: boolean }) {
  const { cluster, second } = await running({ config: snapshots ? SNAPSHOT_EACH_BATCH : {} })
  const earlier = filesOf(second.disk)
  killAll(cluster)
  for (const node of cluster.nodes) node.start({ 'metadata.log.max.record.bytes.between.snapshots': 1e9 })
  await create(cluster, 'd')
  await cluster.settled()
  const { epoch } = second.quorum
  await second.quorum.close()
  const open = (
    disk: MemoryDisk,
    options: { hasOtherControllers?: boolean; isController?: boolean; hasPartitions?: boolean } = {},
  ) => {
    const environment = environmentOf(cluster, disk)
    const log = new MetadataLog({
      environment,
      dir: DIR,
      config: cluster.config,
      isController: true,
      hasOtherControllers: true,
      ...options,
    })
    const election = restoreElection(new QuorumStateStore(disk, LOG_DIR), log, {
      isController: true,
      isSoleVoter: false,
    })
    const committed = new CommittedBatches(log)
    committed.advance(log.endOffset)
    log.log.abandon()
    const names = [...committed.loader.image.topics.byName.keys()].sort().join('')
    return { names, abstains: log.progress.abstention !== undefined, damage: log.damage.found, election }
  }
  return { files: filesOf(second.disk), earlier, epoch, open }
}

t.test('a voter abstains after any damage to any synced batch, also after another restart', async (t) => {
  const { files, open } = await stopped({ snapshots: false })
  for (const [name, damage] of Object.entries(DAMAGE)) {
    for (let batch = 0; batch < 7; batch++) {
      const disk = diskWith(files)
      damage(disk, SEGMENT, batchAt(disk, batch))
      const first = open(disk)
      disk.crash('synced')
      const again = open(disk)
      const outcome = [
        first.abstains,
        first.damage.length,
        again.abstains,
        again.damage.length,
        'abc'.startsWith(again.names),
      ]
      t.same(outcome, [true, 1, true, 0, true], `${name} in batch ${batch}`)
    }
  }
})

t.test('damage to any other file, or below a snapshot, costs neither records nor the vote', async (t) => {
  const { files, earlier, epoch, open } = await stopped({ snapshots: true })
  const rollBack: (typeof DAMAGE)[string] = (disk, file) => disk.tamper(file, earlier.get(file) ?? Buffer.alloc(0))
  for (const [name, damage] of Object.entries({ ...DAMAGE, 'an earlier copy': rollBack })) {
    const failed = [...files.keys()].filter((file) => {
      const disk = diskWith(files)
      damage(disk, file, 0)
      const { names, abstains, election } = open(disk)
      const losesTail = file === SEGMENT && !/flipped|zeros/.test(name)
      return names !== (losesTail ? 'abc' : 'abcd') || abstains !== losesTail || election?.epoch !== epoch
    })
    t.same(failed, [], name)
  }
})

t.test('a damaged snapshot is reported and set aside', async (t) => {
  const { files, open } = await stopped({ snapshots: true })
  const disk = diskWith(files)
  const file = snapshotsOf(disk).at(-1)!
  flip(disk, file, 200)
  t.match(open(disk, { hasOtherControllers: false }), { names: 'abcd', damage: [{ file }] })
  t.match(
    disk.paths().filter((other) => other.endsWith(file.slice(LOG_DIR.length))),
    [/set-aside/],
  )
})

t.test('a voter keeps abstaining if one of the two files that say so is damaged', async (t) => {
  const { files, open } = await stopped({ snapshots: false })
  for (const [name, damage] of Object.entries(DAMAGE)) {
    for (const file of ['quorum-progress', 'quorum-abstain']) {
      const disk = diskWith(files)
      flip(disk, SEGMENT, batchAt(disk, 3) + 30)
      open(disk)
      damage(disk, `${LOG_DIR}/${file}`, 0)
      t.ok(open(disk).abstains, `${name} in ${file}`)
    }
  }
})

t.test('a crash at any step of the repair changes nothing about its result', async (t) => {
  for (const snapshots of [false, true]) {
    const { files, open } = await stopped({ snapshots })
    // Apache Kafka and earlier releases write no such file, so that only the batches show the loss.
    files.delete(`${LOG_DIR}/quorum-progress`)
    for (const kind of ['written', 'synced', 'journaled'] as const) {
      const results = new Set<string>()
      for (let step = 0, isKilled = true; isKilled; step++) {
        const disk = diskWith(files)
        flip(disk, SEGMENT, batchAt(disk, 3) + 30)
        isKilled = isKilledAt(disk, step, () => open(disk))
        disk.crash(kind)
        const { names, abstains } = open(disk)
        results.add(`${names} ${abstains}`)
      }
      t.same([...results], [snapshots ? 'abcd false' : 'a true'], kind)
    }
  }
})

t.test('a torn write is no damage, even with a valid batch behind it', async (t) => {
  const { files, earlier, open } = await stopped({ snapshots: false })
  const disk = diskWith(new Map([...earlier, [SEGMENT, files.get(SEGMENT)!]]))
  DAMAGE.zeros!(disk, SEGMENT, batchAt(disk, -2))
  const { names, abstains, damage } = open(disk)
  t.same([names, abstains, damage], ['abc', false, []])
})

t.test('the only controller refuses a log with lost records and changes nothing, while a broker goes on', async (t) => {
  const { files, open } = await stopped({ snapshots: false })
  const disk = diskWith(files)
  flip(disk, SEGMENT, batchAt(disk, -1) + 30)
  const before = filesOf(disk)
  t.throws(() => open(disk, { hasOtherControllers: false }), /0\.log from offset \d+.*odradek storage recover/)
  t.same(filesOf(disk), before)
  t.match(open(disk, { isController: false }), { names: /^abc$/, abstains: false })
  disk.lose(LOG_DIR)
  t.throws(
    () => open(disk, { hasOtherControllers: false, hasPartitions: true }),
    /empty, although the node has partitions/,
  )
})

t.test('a voter with a full disk refuses to cut its damaged log, at every start', async (t) => {
  const { files, open } = await stopped({ snapshots: false })
  const disk = diskWith(files)
  flip(disk, SEGMENT, batchAt(disk, 2) + 30)
  const before = disk.peek(SEGMENT)
  disk.hook = ({ path }) => (path.includes(SET_ASIDE_DIR) ? new DiskError('ENOSPC', 'no space') : undefined)
  for (let start = 0; start < 2; start++) t.throws(() => open(disk), /the disk is full/)
  t.ok(disk.peek(SEGMENT).equals(before))
  disk.hook = undefined
  t.ok(open(disk).abstains)
})

t.test('a record of the last sync that another program has left outdated damages no batch', async (t) => {
  const { files, open } = await stopped({ snapshots: false })
  const { runs } = surveyLog(diskWith(files), LOG_DIR, { epoch: 0, endOffset: 0 })
  t.ok(runs.length > 1)
  for (const { epoch, endOffset } of runs) {
    const disk = diskWith(files)
    const progress = new ProgressStore({ disk, logger: silentLogger, timers: undefined as never }, LOG_DIR)
    progress.save({ synced: { epoch: epoch - 1, endOffset } })
    t.has(open(disk), { names: 'abcd', abstains: false, damage: { length: 0 } })
  }
})

t.test('a quorum-progress that a failed write has torn is no damage of the metadata log', async (t) => {
  const { files, open } = await stopped({ snapshots: false })
  const disk = diskWith(files)
  flip(disk, `${LOG_DIR}/quorum-progress`, 20)
  t.has(open(disk), { names: 'abcd', abstains: false, damage: { length: 0 } })
})
