import t from 'tap'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { freshFeatureRecords } from '../../../src/controller/features.ts'
import { record } from '../../../src/metadata/record.ts'
import { executeRecovery, planRecovery, type RecoveryOptions } from '../../../src/quorum/damage/recover.ts'
import { formatBootstrap, readBootstrap } from '../../../src/quorum/format.ts'
import { topic, voterOf } from '../cluster.ts'
import { LogFiles, namesIn, partition, registration } from '../log-files.ts'
import { flip } from './harness.ts'

const level = (name: string, featureLevel: number) => record('FeatureLevelRecord', 0, { name, featureLevel })

const optionsOf = ({ environment, dir }: LogFiles): RecoveryOptions => ({
  environment,
  dir,
  local: voterOf(1),
  staticVoters: [],
  from: [],
  freshRecords: freshFeatureRecords,
})

function stored(...records: MetadataRecord[]): LogFiles {
  const files = new LogFiles()
  files.segment(0, [1, topic('a'), ...records])
  return files
}

t.test('a recovery trusts only a sole replica, or the survivor if it was in sync', async (t) => {
  for (const [elrLevel, change, expected] of [
    [0, {}, [[1], [], 1]],
    [0, { isr: [3, 2] }, [[3], [], 1]],
    [0, { replicas: [2], isr: [2] }, [[2], [], 0]],
    [1, {}, [[], [1], 0]],
    [1, { isr: [3, 2] }, [[], [], 0]],
    [1, { isr: [2], eligibleLeaderReplicas: [1] }, [[], [1], 0]],
    [1, { replicas: [2], isr: [2] }, [[], [2], 0]],
  ] as const) {
    const files = stored(
      level('metadata.version', 27),
      level('eligible.leader.replicas.version', elrLevel),
      partition('a', change),
    )
    const found = planRecovery(optionsOf(files)).image.topics.byName.get('a')!.partitions.get(0)!
    t.strictSame([found.isr, found.lastKnownElr, found.leaderRecoveryState], expected)
    t.strictSame([found.leader, found.leaderEpoch, found.partitionEpoch, found.elr], [-1, 10_004, 10_005, []])
  }
})

t.test('a recovery fences the brokers, and drops a topic whose partitions are lost', async (t) => {
  const { image } = planRecovery(
    optionsOf(stored(topic('b'), partition('b'), registration('a', 4n, { fenced: false }))),
  )
  t.strictSame([namesIn(image), image.cluster.brokers.get(1)!.fenced], ['b', true])
})

t.test('lost feature levels come from bootstrap.checkpoint, unless it is damaged', async (t) => {
  const files = stored(level('transaction.version', 1))
  const levels = () => planRecovery(optionsOf(files)).image.features.levels
  const fresh = levels()
  const file = formatBootstrap(
    files.disk,
    files.dir,
    [level('metadata.version', 27), level('transaction.version', 2)],
    { nowMs: 0 },
  )
  t.strictSame(Object.fromEntries(levels()), { 'metadata.version': 27, 'transaction.version': 1 })
  flip(files.disk, file, 30)
  t.strictSame(levels(), fresh)
  t.throws(() => readBootstrap(files.disk, files.dir), /bootstrap.checkpoint is damaged/)
})

t.test('the recovered snapshot is above every offset and epoch that a file tells of', async (t) => {
  const cases: [(files: LogFiles) => unknown, number, number][] = [
    [() => {}, 3, 10_001],
    [(files) => files.write('quorum-state', '{'), 3, 10_001],
    [(files) => flip(files.disk, files.snapshot(9, []), 30), 10, 10_001],
    [({ progress }) => progress.save({ synced: { epoch: 1, endOffset: 6 } }), 7, 10_001],
    [({ progress }) => progress.save({ committed: { epoch: 1, endOffset: 7, timestamp: 7 } }), 8, 10_001],
    [({ progress }) => progress.save({ election: { epoch: 4, leaderId: -1, votedKey: undefined } }), 3, 10_004],
  ]
  for (const [prepare, offset, epoch] of cases) {
    const files = stored()
    prepare(files)
    t.strictSame(planRecovery(optionsOf(files)).snapshot, { offset, epoch })
  }
})

t.test('a node becomes the only voter if the first batch is lost and no voters are configured', async (t) => {
  const files = new LogFiles()
  files.segment(1, [topic('a'), partition('a')])
  t.hasStrict(planRecovery(optionsOf(files)).voters, [{ id: 1 }])
  t.equal(planRecovery({ ...optionsOf(files), staticVoters: [voterOf(1)] }).voters, undefined)
  t.equal(planRecovery(optionsOf(stored())).voters, undefined)
})

t.test('a recovery is refused without metadata, or without room for a copy of the log', async (t) => {
  t.throws(() => planRecovery(optionsOf(new LogFiles())), /has no intact metadata/)
  const files = stored()
  const before = files.disk.files()
  files.disk.hook = ({ kind, path }) =>
    kind === 'makeDir' && path.includes('set-aside') ? new DiskError('ENOSPC', path) : undefined
  t.throws(() => executeRecovery(optionsOf(files), planRecovery(optionsOf(files))), /no room for a copy/)
  t.strictSame(files.disk.files(), before)
})

t.test('a recovery does not remove a file that it could not copy', async (t) => {
  const files = stored(partition('a'))
  const unreadable = files.segment(3, [topic('b')])
  files.disk.failReads(unreadable, { start: 0, end: 1 })
  executeRecovery(optionsOf(files), planRecovery(optionsOf(files)))
  t.strictSame([files.disk.exists(unreadable), files.survey.snapshot.epoch], [true, 10_001])
})
