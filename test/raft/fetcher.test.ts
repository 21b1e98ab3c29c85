import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { record } from '../../src/metadata/record.ts'
import { encodeRecords } from '../../src/quorum/batches.ts'
import type { LogView } from '../../src/raft/types.ts'
import { CONFIG, MemoryLog, staticVoter } from './cluster.ts'
import { Simulation } from './simulation.ts'

const NONE = { epoch: -1, endOffset: -1 }
const COMMITTED = { epoch: 2, endOffset: 2, timestamp: 7 }

/** Starts a follower of node 2 with three records of epoch 2. The test answers its requests. */
function follower(known: Partial<LogView> = {}, leaderEpoch = 3) {
  const sim = new Simulation(1)
  sim.request = () => {}
  sim.observe = () => {}
  const log = new MemoryLog()
  for (const value of 'abc') log.append({ epoch: 2, value })
  Object.assign(log, { syncedOffset: 3, ...known })
  const stored = { epoch: leaderEpoch, leaderId: 2, votedKey: undefined }
  const node = sim.add({ id: 1, log, staticVoters: [1, 2, 3].map(staticVoter), stored })
  const common = { errorCode: 0, currentLeader: { leaderId: 2, leaderEpoch } }
  const fetched = (change: object) => {
    sim.run(CONFIG.retryBackoffMs)
    const partition = { ...common, highWatermark: 3, divergingEpoch: NONE, snapshotId: NONE, records: null, ...change }
    node.answer(1, { errorCode: 0, responses: [{ partitions: [partition] }], nodeEndpoints: [] })
  }
  const downloaded = (part: object, errorCode = 0) =>
    node.answer(59, { errorCode, topics: [{ partitions: [{ ...common, ...part }] }], nodeEndpoints: [] })
  return { node, log, fetched, downloaded }
}

t.test('a follower takes nothing from a leader that has not shown the last committed batch', async (t) => {
  const batch = (baseOffset: number, timestamp: number) =>
    encodeRecords([record('NoOpRecord', 0, {})], { baseOffset, timestamp, leaderEpoch: 2 })
  const { node, fetched } = follower({ lastCommitted: COMMITTED })
  for (const records of [null, Buffer.alloc(0), batch(1, 7).subarray(0, 60), batch(1, 7)]) fetched({ records })
  t.equal(node.highWatermark, -1)
  fetched({})
  t.equal(node.highWatermark, 3)
  for (const records of [batch(1, 8), batch(2, 7)])
    t.throws(() => follower({ lastCommitted: COMMITTED }).fetched({ records }), /another record at offset 1/)
})

t.test('a follower stops instead of taking a snapshot that cannot have its committed records', async (t) => {
  const offer = (epoch: number, endOffset: number) => () =>
    follower({ committedEnd: COMMITTED }).fetched({ snapshotId: { epoch, endOffset } })
  t.throws(offer(2, 1), /lacks the offsets 1 to 1/)
  t.throws(offer(1, 9), /no offset 1 in epoch 2/)
  t.throws(offer(3, 2), /no offset 1 in epoch 2/)
  t.doesNotThrow(offer(2, 2))
  t.doesNotThrow(offer(3, 3))
})

t.test('a follower stops if a second leader serves the epoch of its committed records', async (t) => {
  const serve = (leaderEpoch: number, errorCode: number) => () =>
    follower({ committedEnd: COMMITTED }, leaderEpoch).fetched({
      errorCode,
      currentLeader: { leaderId: 3, leaderEpoch },
    })
  t.throws(serve(2, ErrorCode.NONE), /node 3 leads epoch 2, which had another leader/)
  t.doesNotThrow(serve(2, ErrorCode.NOT_LEADER_OR_FOLLOWER))
  t.doesNotThrow(serve(3, ErrorCode.NONE))
})

t.test('a response with a diverging epoch truncates the log, and commits nothing', async (t) => {
  for (const endOffset of [0, 2, 3]) {
    const { node, log, fetched } = follower()
    fetched({ divergingEpoch: { epoch: 2, endOffset } })
    t.strictSame([log.endOffset, node.highWatermark], [endOffset, -1])
  }
})

const snapshotId = { epoch: 3, endOffset: 9 }
const partAt = (position: number) => ({ snapshotId, size: 2, position, unalignedRecords: Buffer.from('[]'[position]!) })

t.test('a download ignores a part that does not continue it, and resumes where it was', async (t) => {
  for (const [change, errorCode] of [
    [{}, ErrorCode.INCONSISTENT_CLUSTER_ID],
    [{ position: 0 }],
    [{ size: 1 }],
    [{ unalignedRecords: Buffer.alloc(0) }],
    [{ snapshotId: { epoch: 2, endOffset: 9 } }],
    [{ snapshotId: { epoch: 3, endOffset: 8 } }],
  ] as const) {
    const { node, log, fetched, downloaded } = follower()
    fetched({ snapshotId })
    downloaded(partAt(0))
    downloaded({ ...partAt(1), ...change }, errorCode)
    t.equal(log.endOffset, 3)
    fetched({ snapshotId })
    downloaded(partAt(1))
    t.strictSame([log.startOffset, node.highWatermark], [9, 9])
  }
})

t.test('a download starts anew if the leader names another snapshot', async (t) => {
  for (const first of [
    { epoch: 2, endOffset: 9 },
    { epoch: 3, endOffset: 8 },
  ]) {
    const { node, log, fetched, downloaded } = follower()
    fetched({ snapshotId: first })
    downloaded({ ...partAt(0), snapshotId: first })
    node.refuse(59, ErrorCode.REQUEST_TIMED_OUT)
    fetched({ snapshotId })
    for (const position of [0, 1]) downloaded(partAt(position))
    t.strictSame(log.latestSnapshot, { offset: 9, epoch: 3 })
  }
})
