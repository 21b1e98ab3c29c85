import t from 'tap'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import type { MetadataImage } from '../../../src/metadata/image.ts'
import { record } from '../../../src/metadata/record.ts'
import { salvage } from '../../../src/quorum/damage/salvage.ts'
import { TopicHistory } from '../../../src/quorum/damage/topic-history.ts'
import { topic } from '../cluster.ts'
import { idOf, LogFiles, partition, removal } from '../log-files.ts'
import { flip } from './harness.ts'

const retention = (value: string | null, resourceType = 2) =>
  record('ConfigRecord', 0, { resourceType, resourceName: 'a', name: 'retention.ms', value })
const election = record('PartitionChangeRecord', 0, { topicId: idOf('a'), partitionId: 0, leader: 1 })
const CREATED = [topic('a'), retention('1000'), partition('a')]
const NAMESAKE = [record('TopicRecord', 0, { name: 'a', topicId: idOf('x') }), retention('5'), partition('x')]

function imageOf(records: readonly MetadataRecord[]): MetadataImage {
  const files = new LogFiles()
  files.segment(0, records)
  return salvage(files.disk, [files.survey]).image
}

const historyOf = (...copies: LogFiles[]) =>
  new TopicHistory(copies[0]!.disk, [...copies.map(({ logDir }) => logDir), '/missing'], new Set([idOf('a')]))

/** Returns the retention of the restored topic a, and the leader epochs of its partitions. */
function restored(history: TopicHistory, records: readonly MetadataRecord[] = [], isUsed = false) {
  const { topics, configs } = history.restoreIn(imageOf(records), () => isUsed)
  const found = topics.byId.get(idOf('a'))
  return (
    found && [
      configs.of(2, 'a').get('retention.ms'),
      ...[...found.partitions.values()].map(({ leaderEpoch }) => leaderEpoch),
    ]
  )
}

t.test('a topic is restored as its records left it', async (t) => {
  for (const [what, records, expected] of [
    ['changed', [...CREATED, retention('-1'), election], ['-1', 5]],
    ['a deleted config', [...CREATED, retention(null)], [undefined, 4]],
    ['a group of the same name', [...CREATED, retention('5', 32)], ['1000', 4]],
    ['a later topic of the same name', [...CREATED, ...NAMESAKE], ['1000', 4]],
    ['a lost partition', [...CREATED, partition('a', { partitionId: 2 })], ['1000', 4]],
    ['deleted', [...CREATED, removal('a')], undefined],
    ['no name', [partition('a')], undefined],
    ['no partition', [topic('a')], undefined],
  ] as const) {
    const files = new LogFiles()
    files.segment(0, records)
    t.strictSame(restored(historyOf(files)), expected, what)
  }
})

t.test('a snapshot in the middle of a segment undoes no later change', async (t) => {
  const files = new LogFiles()
  files.segment(0, [...CREATED, election, retention('-1'), election])
  files.snapshot(4, CREATED.with(2, partition('a', { leaderEpoch: 5 })))
  t.strictSame(restored(historyOf(files)), ['-1', 6])
})

t.test('the log of a lagging node undoes no change, and repeats none', async (t) => {
  const files = new LogFiles()
  const lagging = new LogFiles(files.system, '/lagging')
  files.segment(0, [...CREATED, election, retention('-1'), election])
  lagging.segment(0, [...CREATED, election])
  t.strictSame(restored(historyOf(files, lagging)), ['-1', 6])
  t.strictSame(restored(historyOf(lagging, files)), ['-1', 6])
})

t.test('a config that a later snapshot lacks was deleted', async (t) => {
  const files = new LogFiles()
  files.segment(0, CREATED)
  files.snapshot(9, [topic('a'), partition('a')])
  t.strictSame(restored(historyOf(files)), [undefined, 4])
})

t.test('a restored topic only adds partitions to itself, and takes its name only from an unused topic', async (t) => {
  const files = new LogFiles()
  files.segment(0, [...CREATED, partition('a', { partitionId: 1 })])
  const history = historyOf(files)
  t.strictSame(restored(history, [topic('a'), partition('a', { leaderEpoch: 9 })], true), [undefined, 9, 4])
  t.strictSame(restored(history, NAMESAKE), ['1000', 4, 4])
  t.equal(history.restoreIn(imageOf(NAMESAKE), () => false).topics.byId.size, 1)
  t.equal(restored(history, NAMESAKE, true), undefined)
})

t.test('a damaged segment counts up to the damage', async (t) => {
  const files = new LogFiles()
  const file = files.segment(0, [...CREATED, election])
  flip(files.disk, file, files.disk.peek(file).length - 2)
  t.strictSame(restored(historyOf(files)), ['1000', 4])
})

t.test('files have returned if they have a missing topic below the snapshot of a rebuild', async (t) => {
  for (const [epoch, known, expected] of [
    [10_001, [], true],
    [10_001, CREATED, false],
    [2, [], false],
  ] as const) {
    const files = new LogFiles()
    files.segment(0, CREATED)
    files.snapshot(9, [], { epoch })
    t.equal(
      historyOf(files).hasReturned(imageOf(known), () => false),
      expected,
    )
  }
})

t.test('a config belongs to the topic that its own file names, or else to the last one of that name', async (t) => {
  const forked = new LogFiles()
  forked.segment(0, [...CREATED, retention('-1')])
  forked.snapshot(3, NAMESAKE)
  t.strictSame(restored(historyOf(forked)), ['-1', 4])
  const cleaned = new LogFiles()
  cleaned.segment(2, [partition('a'), retention('-1')])
  cleaned.snapshot(3, CREATED)
  t.strictSame(restored(historyOf(cleaned)), ['-1', 4])
})

t.test('a snapshot that is cut short deletes no config', async (t) => {
  const files = new LogFiles()
  files.segment(0, CREATED)
  const file = files.snapshot(9, [topic('a'), partition('a', { leaderEpoch: 8 })])
  files.disk.tamper(file, files.disk.peek(file).subarray(0, -1))
  t.strictSame(restored(historyOf(files)), ['1000', 8])
})
