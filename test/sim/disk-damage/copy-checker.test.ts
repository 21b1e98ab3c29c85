import t from 'tap'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMarker } from '../../../protocol/records/control.ts'
import { World } from '../world.ts'
import { CommitChecker } from './commit-checker.ts'
import { CopyChecker } from './copy-checker.ts'
import { ReferenceLog } from './reference-log.ts'
import { recordsIn } from './stored-records.ts'
import { Undecidable } from './undecidable.ts'

const DIR = '/data/events-0'
const SEGMENT = `${DIR}/${'0'.repeat(20)}.log`
const BATCH = buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.from('committed') }] })

const commitsOf = (log: ReferenceLog) => ({ logs: new Map([[log.name, log]]), awaitingCommit: () => [] })

/** Returns a cluster in which one node has the only copy of a committed batch, behind damage. */
function lastCopy() {
  const world = new World(1)
  const node = world.addNode(1, { 'log.dirs': '/data' })
  node.disk.makeDir(DIR)
  node.disk.replaceFile(SEGMENT, Buffer.concat([Buffer.alloc(7), BATCH]))
  const log = new ReferenceLog('events-0')
  log.add(recordsIn(BATCH)[0]!)
  const undecidable = new Undecidable(world)
  return { world, node, log, undecidable, checker: new CopyChecker(world, commitsOf(log), undecidable) }
}

const violation = (kind: string) => ({ name: 'Violation', kind })

t.test('no byte of the last copy may be damaged, not even one outside of the checksum', async (t) => {
  const { node, checker } = lastCopy()
  const allowed = [...node.disk.peek(SEGMENT).keys()].filter((at) => {
    const [disk, content] = [node.disk.copy(), node.disk.peek(SEGMENT)]
    content[at]! ^= 1
    disk.tamper(SEGMENT, content)
    return checker.allows(node, disk)
  })
  t.same(allowed, [0, 1, 2, 3, 4, 5, 6])
})

t.test('a copy behind a torn roll is no reason to damage another one', async (t) => {
  const { world, node, log, checker } = lastCopy()
  const later = buildBatch({ baseOffset: 1, records: [{ timestamp: 1, key: null, value: Buffer.from('later') }] })
  const [laterSegment, { disk }] = [SEGMENT.replace('0.log', '1.log'), world.addNode(2, { 'log.dirs': '/data' })]
  const without = node.disk.copy()
  log.add(recordsIn(later)[0]!)
  disk.makeDir(DIR)
  disk.replaceFile(SEGMENT, BATCH.subarray(0, -1))
  for (const each of [node.disk, disk]) each.replaceFile(laterSegment, later)
  t.ok(checker.allows(node, without))
  disk.replaceFile(`${DIR}/unsynced-segment-0`, Buffer.alloc(0))
  t.notOk(checker.allows(node, without))
})

t.test('a node that cuts the last copy violates the promise', async (t) => {
  const { node, checker } = lastCopy()
  node.disk.open(SEGMENT).truncate(0)
  t.throws(() => checker.check(), violation('the last intact copy is destroyed'))
})

t.test('the last copy may be set aside only in an undecidable case, and with a report', async (t) => {
  const { world, node, log, undecidable, checker } = lastCopy()
  node.disk.rename(DIR, `${DIR}.0-stray`)
  t.notOk(undecidable.excuses(log, 0))
  t.throws(() => checker.check(), violation('the last intact copy is set aside without need'))
  undecidable.add(log.records, 'the replica was away')
  t.ok(undecidable.excuses(log, 0))
  t.throws(() => checker.check(), violation('the last intact copy is set aside without a report'))
  world.report({ node, event: 'loss-set-aside', message: '', fields: { dir: DIR } })
  t.doesNotThrow(() => checker.check())
})

t.test('after an undecidable case, the disks say which records compaction may remove', async (t) => {
  const producer = { producerId: 7, producerEpoch: 0 }
  const value = (baseOffset: number, isTransactional = false) =>
    buildBatch({
      baseOffset,
      ...(isTransactional && { isTransactional, ...producer }),
      records: [{ timestamp: 1, key: Buffer.from('key'), value: Buffer.from(`value ${baseOffset}`) }],
    })
  const marker = (isCommit: boolean) =>
    buildMarker({ baseOffset: 2, isCommit, coordinatorEpoch: 0, timestamp: 1, ...producer })
  /** Returns a check of a disk that has only `left`, although the reference log has stopped after `known`. */
  const checking = (known: Buffer[], left: Buffer[]) => {
    const world = new World(1)
    const { disk } = world.addNode(1, { 'log.dirs': '/data' })
    disk.makeDir('/data/newest-0')
    disk.replaceFile(`/data/newest-0/${'0'.repeat(20)}.log`, Buffer.concat(left))
    const log = new ReferenceLog('newest-0')
    for (const record of recordsIn(Buffer.concat(known))) log.add(record)
    const undecidable = new Undecidable(world)
    undecidable.happens('a voter has gone back in time')
    return () => new CopyChecker(world, commitsOf(log), undecidable).checkAll()
  }
  const open = [value(0, true), value(1, true)]
  const destroyed = violation('the last intact copy is destroyed')
  t.doesNotThrow(checking([value(0)], [value(1)]), 'a newer value')
  t.doesNotThrow(checking(open, [open[1]!, marker(true)]), 'the newer value of a transaction that has committed since')
  t.doesNotThrow(checking(open, [marker(false)]), 'a transaction that has aborted since')
  const other = buildBatch({ baseOffset: 1, records: [{ timestamp: 1, key: Buffer.from('other'), value: null }] })
  t.doesNotThrow(checking([value(0), other], [value(1)]), 'a newer value in another history')
  t.throws(checking(open, [open[1]!]), destroyed, 'a transaction that is still open')
  t.throws(checking(open, [open[0]!, marker(true)]), destroyed, 'the newest value')
  t.throws(checking([value(0)], [value(1, true), marker(false)]), destroyed, 'a newer value that is aborted')
})

t.test("a leader's last copy of an uncommitted record may be damaged only if no follower has had it", async (t) => {
  const world = new World(1)
  const [leader, follower] = [world.addNode(1, { 'log.dirs': '/data' }), world.addNode(2, { 'log.dirs': '/data' })]
  const undecidable = new Undecidable(world)
  const commits = new CommitChecker(world, undecidable)
  const checker = new CopyChecker(world, commits, undecidable)
  commits.logOf('events-0')
  const empty = leader.disk.copy()
  leader.disk.makeDir(DIR)
  leader.disk.replaceFile(SEGMENT, BATCH)
  world.onWrite!(leader, SEGMENT, [BATCH])
  t.ok(checker.allows(leader, empty))
  world.onWrite!(follower, SEGMENT, [BATCH])
  t.notOk(checker.allows(leader, empty), 'the follower has lost it, but its fetch still counts')
})
