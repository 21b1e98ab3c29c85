import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { freshFeatureRecords } from '../../../src/controller/features.ts'
import { LocalQuorum } from '../../../src/quorum/damage/local-quorum.ts'
import { salvage } from '../../../src/quorum/damage/salvage.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'
import { topic, voterOf } from '../cluster.ts'
import { LogFiles, namesIn, partition } from '../log-files.ts'

const ENTRIES = [1, topic('a'), partition('a'), topic('b'), partition('b')]
const committed = { epoch: 1, endOffset: 5, timestamp: 7 }

/** Returns three voters and an observer that have the topics a and b. */
function stopped() {
  const system = createMemorySystem(1)
  const nodes = [1, 2, 3, 4].map((id) => new LogFiles(system, `/node${id}`))
  for (const node of nodes) node.segment(0, ENTRIES)
  const voters = nodes.map(({ dir }, at) => ({ ...voterOf(at + 1), dir, hasPartitions: true, isObserver: at === 3 }))
  return { nodes, quorum: () => new LocalQuorum(nodes[0]!.environment, voters) }
}

const CHANGES = {
  whole: () => {},
  short: (node) => node.segment(0, ENTRIES.slice(0, 3)),
  empty: (node) => node.segment(0, []),
  cut: (node) => node.progress.save({ synced: { epoch: 1, endOffset: 6 } }),
  witness: (node) => node.progress.save({ committed }),
  snapshot: (node) => node.snapshot(5, [topic('a'), topic('b')]),
  otherRun: (node) => node.segment(0, ENTRIES, { timestamp: 8 }),
  otherEpoch: (node) => node.segment(0, ENTRIES.with(0, 2)),
  forked: (node) => node.snapshot(3, [], { lastTimestamp: 8 }),
  moved: (node) => node.snapshot(3, [], { voters: [{ ...voterOf(2), id: 1 }] }),
  lostVote: (node) => node.write('quorum-state', '{'),
  copiedVote: (node) => {
    node.write('quorum-state', '{')
    node.progress.save({ election: { epoch: 1, leaderId: 1, votedKey: undefined } })
  },
  forgetful: (node) => node.progress.setStanding({ kind: 'forgetful' }, 'it abstains'),
  recovered: (node) => node.progress.setStanding({ kind: 'recovered' }),
} satisfies Record<string, (node: LogFiles) => unknown>

t.test('stopped voters are sound only if any leader that they can elect has all committed records', async (t) => {
  for (const [changes, expected] of [
    [['short'], /^ab$/],
    [['short', 'whole', 'short'], /^a$/],
    [['short', 'witness'], /^ab$/],
    [['short', 'short', 'witness'], /node3 knows of is missing/],
    [['short', 'short', 'whole', 'witness'], /node4 knows of is missing/],
    [['short', 'short', 'snapshot'], /node3 knows of is missing/],
    [['short', 'witness', 'snapshot'], /^ab$/],
    [['otherRun', 'otherRun', 'witness'], /is missing/],
    [['otherEpoch', 'otherEpoch', 'witness'], /is missing/],
    [['forked'], /different runs/],
    [['moved'], /another meta.properties/],
    [['empty'], /^ab$/],
    [['empty', 'empty'], /it is empty/],
    [['cut', 'cut'], /is damaged/],
    [['forgetful', 'forgetful'], /it abstains/],
    [['lostVote', 'lostVote'], /too few nodes/],
    [['lostVote', 'copiedVote'], /^ab$/],
    [['recovered', 'forgetful', 'forgetful'], /^ab$/],
    [['recovered', 'forgetful'], /it abstains/],
    [['recovered', 'recovered', 'forgetful'], /it abstains/],
  ] as const) {
    const { nodes, quorum } = stopped()
    for (const [at, change] of changes.entries()) CHANGES[change](nodes[at]!)
    const verdict = quorum().judge()
    t.match(verdict.problem === undefined ? namesIn(verdict.image!) : verdict.problem, expected, changes.join())
  }
})

t.test('a rebuild takes the newest copy, lets the first voter lead, and empties the observer', async (t) => {
  const { nodes, quorum } = stopped()
  for (const node of nodes.slice(0, 3)) CHANGES.short(node)
  CHANGES.forgetful(nodes[1]!)
  const recovery = { staticVoters: [], freshRecords: freshFeatureRecords }
  t.equal(quorum().rebuild(recovery, quorum().plan(recovery)).length, 4)
  t.strictSame(
    nodes.map(({ disk, survey, progress }) => [
      namesIn(salvage(disk, [survey]).image),
      progress.current.standing.kind,
      disk.exists(progress.markerPath),
    ]),
    [
      ['ab', 'recovered', false],
      ['ab', 'forgetful', true],
      ['ab', 'forgetful', true],
      ['', 'whole', false],
    ],
  )
})

t.test('clearing a quorum sets every log aside, and fails on a full disk', async (t) => {
  const { nodes, quorum } = stopped()
  const { disk } = nodes[0]!
  disk.hook = ({ kind, path }) => (kind === 'makeDir' ? new DiskError('ENOSPC', path) : undefined)
  t.throws(() => quorum().clear(), /no room/)
  disk.hook = undefined
  const saved = quorum().clear()
  disk.crash('synced')
  t.equal(saved.filter((dir) => disk.list(dir).some(({ name }) => name.endsWith('.log'))).length, 4)
  t.strictSame(quorum().clear(), [])
})
