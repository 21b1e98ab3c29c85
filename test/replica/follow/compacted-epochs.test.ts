// A replica that has copied a compacted log knows only the leader epochs of the batches that were left.
import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

/** The epoch of each offset. A dash is a batch that compaction has removed. */
type Epochs = string

interface More {
  isCutOff?: boolean
  /** The leader's own epoch at offset 2. */
  knownEpoch?: number
  hasSparseIndex?: boolean
}

/** Lets broker 2 follow broker 1. Returns the reasons for which it has set records aside, and whether the logs agree. */
async function follow(leader: Epochs, follower: Epochs, highWatermark: number, more: More = {}) {
  let { isCutOff } = more
  const c = await clusterWithTopic({ brokers: 2, topic: { replicas: [1, 2], isr: [1], leader: -1 } })
  c.setConfig(RESOURCE.TOPIC, 't', 'cleanup.policy', 'compact')
  if (more.hasSparseIndex) c.setConfig(RESOURCE.TOPIC, 't', 'index.interval.bytes', String(2 ** 20))
  for (const [at, epochs] of [leader, follower].entries()) {
    const partition = c.nodes[at]!.partition()
    for (const [baseOffset, epoch] of [...epochs].entries()) {
      if (at === 0 && baseOffset === 2 && more.knownEpoch) partition.log.assignEpoch(more.knownEpoch, baseOffset)
      if (epoch === '-') continue
      const records = [{ timestamp: c.time.wallMs(), key: Buffer.of(baseOffset), value: Buffer.alloc(16_000, epoch) }]
      const bytes = buildBatch({ baseOffset, leaderEpoch: Number(epoch), records })
      partition.log.appendAsFollower(bytes, { leaderEpoch: 9 })
    }
    c.nodes[at]!.replicas.writer.add(partition)
    await c.time.settle()
  }
  // So it is after a start.
  Object.defineProperty(c.node(1).partition().log, 'purge', { value: { to: leader.length } })
  c.node(2).partition().log.highWatermark = highWatermark
  c.node(2).onAnswer = ({ digest }) => {
    if (!isCutOff || digest.end < 0) return {}
    isCutOff = false
    return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
  }
  for (const id of [-1, -1, -1, 1]) c.change({ leader: id })
  await c.run(3 * ROUNDS_MS)
  const batchesOf = (id: number) =>
    [...batches(c.bytes(id))].map(({ baseOffset, crc }) => `${baseOffset} ${crc}`).join()
  const reasons = c.node(2).logs.environment.setAside.list()
  return { isEqual: batchesOf(1) === batchesOf(2), reasons: [...new Set(reasons.map(({ reason }) => reason))].sort() }
}

t.test('committed records of an epoch that compaction has removed are not reported as lost', async (t) => {
  const refetched = { isEqual: true, reasons: ['refetched'] }
  t.same(await follow('00--22', '0011', 4), refetched)
  t.same(await follow('00--22', '00111', 3), refetched, 'with an uncommitted rest')
  t.same(await follow('00--22', '0011', 4, { isCutOff: true }), refetched, 'if the leader does not answer at first')
})

t.test('they are if the leader has other records in their place, or has no such offsets', async (t) => {
  for (const leader of ['000022', '00-022', '000-22', '00-2'])
    t.match(await follow(leader, '0011', 4), { isEqual: true, reasons: { 0: 'diverged' } }, leader)
  t.match(await follow('00--33', '0022', 4, { knownEpoch: 1 }), { reasons: { 0: 'diverged' } }, 'or had them')
})

t.test('a follower keeps no uncommitted record in the gap before an epoch', async (t) => {
  t.match(await follow('00-22', '000', 2), { isEqual: true })
  t.match(await follow('00--11', '00000', 2), { isEqual: true }, 'if its log is longer than the gap')
})

t.test('it copies nothing anew if its last record is still there', async (t) => {
  t.same(await follow('0-022', '0-0', 1), { isEqual: true, reasons: [] })
  const long = '0'.repeat(50)
  t.same(await follow(`${long}22`, long, 50, { hasSparseIndex: true }), { isEqual: true, reasons: [] })
})
