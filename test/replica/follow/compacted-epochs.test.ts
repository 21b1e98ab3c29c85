// A replica that has copied a compacted log knows only the leader epochs of the batches that were left.
import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { AcceptedLoss } from '../../../src/log/state/damage/accepted-loss.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

/** The epoch of each offset. A dash is a batch that compaction has removed. */
type Epochs = string

interface More {
  isCutOff?: boolean
  /** The leader's own epoch at offset 2. */
  knownEpoch?: number
  hasSparseIndex?: boolean
  isThrottled?: boolean
  /** Broker 2 answers the others, and fetches nothing. */
  isStalePaused?: boolean
  /** The only broker that has got its log before compaction was switched off. With 0, the topic never was compacted. */
  switchedAt?: number
  isr?: number[]
  /** A third replica is down. */
  hasAbsent?: boolean
  /** The leader's batch that has a flipped bit, counted from 0. */
  damagedBatch?: number
}

const VALUE_BYTES = 16_000

async function damage(c: Cluster, id: number, places: number[]) {
  const { disk, logs } = c.node(id)
  const { log } = c.node(id).partition()
  const { sizeInBytes } = [...batches(c.bytes(id))][0]!
  logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  for (const place of places) disk.open(log.segments[0]!.path).write(sizeInBytes * place + VALUE_BYTES, [Buffer.of(9)])
  await c.settled(log.repair.examine(log.segments[0]!))
}

/** Lets broker 2 follow broker 1. */
async function clusterOf(leader: Epochs, follower: Epochs, highWatermark: number, more: More = {}) {
  let { isCutOff } = more
  const replicas = more.hasAbsent ? [1, 2, 3] : [1, 2]
  const c = await clusterWithTopic({ brokers: replicas.length, topic: { replicas, isr: more.isr ?? [1], leader: -1 } })
  if (more.hasAbsent) {
    c.kill(3)
    c.fence(3)
  }
  if (more.switchedAt === undefined) c.setConfig(RESOURCE.TOPIC, 't', 'cleanup.policy', 'compact')
  if (more.hasSparseIndex) c.setConfig(RESOURCE.TOPIC, 't', 'index.interval.bytes', String(2 ** 20))
  for (const [at, epochs] of [leader, follower].entries()) {
    const partition = c.nodes[at]!.partition()
    const { config } = partition.log
    if (more.switchedAt === at + 1) partition.log.config = { ...config, 'cleanup.policy': ['compact'] }
    for (const [baseOffset, epoch] of [...epochs].entries()) {
      if (at === 0 && baseOffset === 2 && more.knownEpoch) partition.log.assignEpoch(more.knownEpoch, baseOffset)
      if (epoch === '-') continue
      const records = [
        { timestamp: c.time.wallMs(), key: Buffer.of(baseOffset), value: Buffer.alloc(VALUE_BYTES, epoch) },
      ]
      const bytes = buildBatch({ baseOffset, leaderEpoch: Number(epoch), records })
      partition.log.appendAsFollower(bytes, { leaderEpoch: 9 })
    }
    partition.log.config = config
    c.nodes[at]!.replicas.writer.add(partition)
    await c.time.settle()
  }
  // So it is after a start.
  for (const [at, { length }] of [leader, follower].entries())
    Object.defineProperty(c.nodes[at]!.partition().log, 'purge', { value: { to: length } })
  c.node(2).partition().log.highWatermark = highWatermark
  c.node(2).onAnswer = ({ digest }) => {
    if (!isCutOff || digest.end < 0) return {}
    isCutOff = false
    return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
  }
  if (more.isStalePaused) c.pause(2)
  if (more.isThrottled) c.node(1).replicas.traffic.leaderQuota.throttles = () => true
  const { log } = c.node(1).partition()
  log.highWatermark = leader.length
  c.node(1).logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  if (more.damagedBatch !== undefined) await damage(c, 1, [more.damagedBatch])
  for (const id of [-1, -1, -1, 1]) c.change({ leader: id })
  await c.run(3 * ROUNDS_MS)
  return c
}

/** Returns the reasons for which the follower has set records aside, and whether the logs agree. */
async function follow(...args: Parameters<typeof clusterOf>) {
  const c = await clusterOf(...args)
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

t.test('nor are those in a gap of a topic that is no longer compacted', async (t) => {
  t.same(await follow('0000-22', '00000', 5, { switchedAt: 1 }), { isEqual: true, reasons: ['refetched'] })
  for (const leader of ['2222222', '2222-22'])
    t.same(
      await follow(leader, '00000', 5, { switchedAt: 0 }),
      { isEqual: true, reasons: ['diverged'] },
      'unlike a dump',
    )
})

t.test('a follower behind a gap of such a topic keeps no record whose tombstone may have been there', async (t) => {
  for (const leader of ['0-00-00', '0-0-00', '00--00'])
    t.same(await follow(leader, '000', 3, { switchedAt: 1 }), { isEqual: true, reasons: ['refetched'] }, leader)
})

t.test('a new replica of such a topic does not fill its gaps from a stale one', async (t) => {
  const c = await clusterOf('-0-00', '00', 2, { switchedAt: 1, hasAbsent: true, isStalePaused: true })
  await c.start(3)
  await c.run(20_000)
  t.same(
    [...batches(c.bytes(3))].map(({ baseOffset }) => baseOffset),
    [1, 3, 4],
  )
})

t.test('a topic that was compact for a moment, and has no gap from that time, counts as never compacted', async (t) => {
  const c = await clusterOf('0-000', '0-000', 5, { switchedAt: 0 })
  for (const policy of ['compact', 'delete']) {
    c.setConfig(RESOURCE.TOPIC, 't', 'cleanup.policy', policy)
    await c.run(100)
  }
  t.same(
    c.nodes.map((node) => node.partition().log.mayHaveGaps),
    [false, false],
  )
})

t.test('a follower goes on at the gaps of a dump', async (t) => {
  t.same(await follow('0-000-00', '0-00', 4, { switchedAt: 0 }), { isEqual: true, reasons: [] })
})

t.test('replicas of a dump repair each other range by range', async (t) => {
  const c = await clusterOf('00000-00', '00000-00', 8, { switchedAt: 0, isr: [1, 2] })
  c.change({ leader: -1 })
  await Promise.all([damage(c, 1, [1]), damage(c, 2, [3])])
  c.change({ leader: 1 })
  await c.run(20_000)
  t.same([leaderLog(c), c.node(2).partition().log.damage.ranges], ['00000-00', []])
})

t.test(
  'each replica remembers after a kill that the topic was compacted, also one that is told by its leader',
  async (t) => {
    const c = await clusterOf('00-00', '', 0, { switchedAt: 1 })
    for (const id of [1, 2]) c.kill(id)
    c.change({ leader: -1 })
    for (const id of [1, 2]) await c.start(id)
    t.same(
      c.nodes.map((node) => node.partition().log.mayHaveGaps),
      [true, true],
    )
  },
)

t.test('records are reported as lost if the leader has others in their place, or has no such offsets', async (t) => {
  for (const leader of ['000022', '00-022', '000-22', '00-2'])
    t.match(await follow(leader, '0011', 4), { isEqual: true, reasons: { 0: 'diverged' } }, leader)
  t.match(await follow('00--33', '0022', 4, { knownEpoch: 1 }), { reasons: { 0: 'diverged' } }, 'or had them')
})

t.test('a follower keeps no uncommitted record in the gap before an epoch', async (t) => {
  t.match(await follow('00-22', '000', 2), { isEqual: true })
  t.match(await follow('00--11', '00000', 2), { isEqual: true }, 'if its log is longer than the gap')
  for (const leader of ['00-22', '00--22'])
    t.match(await follow(leader, '000', 2, { switchedAt: 1 }), { isEqual: true }, 'if compaction is switched off')
  const long = '0'.repeat(50)
  t.match(
    await follow(`${long}-22`, `${long}0`, 50, { hasSparseIndex: true }),
    { isEqual: true },
    'with a sparse index',
  )
})

t.test('it copies nothing anew if its last record is still there', async (t) => {
  t.same(await follow('0-022', '0-0', 1), { isEqual: true, reasons: [] })
  const long = '0'.repeat(50)
  t.same(await follow(`${long}22`, long, 50, { hasSparseIndex: true }), { isEqual: true, reasons: [] })
})

t.test(
  'a follower has the high watermark after it has checked the gaps of a topic that is not compacted',
  async (t) => {
    const c = await clusterOf('00-22', '00', 2, { switchedAt: 0 })
    t.match(c.node(2).partition().log, { logEndOffset: 5, highWatermark: 5 })
  },
)

t.test('an answer without records does not raise the high watermark over such a record', async (t) => {
  for (const leader of ['00-22', '00--22']) {
    const c = await clusterOf(leader, '000', 2, { isThrottled: true })
    const { logEndOffset, highWatermark } = c.node(2).partition().log
    t.same({ logEndOffset, highWatermark }, { logEndOffset: 0, highWatermark: 0 }, leader)
  }
})

/** Returns the leader's log in the notation above, where an x is damage. */
function leaderLog(c: Cluster): Epochs {
  const { damage, logEndOffset } = c.node(1).partition().log
  const epochs = new Map([...batches(c.bytes(1))].map((one) => [one.baseOffset, one.partitionLeaderEpoch]))
  return Array.from({ length: logEndOffset }, (_, at) => (damage.at(at) ? 'x' : (epochs.get(at) ?? '-'))).join('')
}

t.test('a repair takes no uncommitted record from the gap before an epoch', async (t) => {
  for (const [damagedBatch, log] of [
    [1, '0x00-22'],
    [3, '000xx22'],
  ] as const) {
    const c = await clusterOf('0000-22', '00000', 4, { damagedBatch })
    t.same([leaderLog(c), c.registration().isr], [log, [1]])
    t.match(c.node(1).partition().log.damage.obstacle, /from broker 2 .*accept-loss/)
  }
})

t.test('nor if the topic is no longer compacted, although it takes committed ones', async (t) => {
  const repaired = async (highWatermark: number) =>
    leaderLog(await clusterOf('0000-22', '00000', highWatermark, { damagedBatch: 3, switchedAt: 1 }))
  t.same([await repaired(4), await repaired(5)], ['000xx22', '0000022'])
})

t.test('nor does it mix such a log with one that was never compacted', async (t) => {
  const repaired = async (own: Epochs, other: Epochs, switchedAt: number) =>
    leaderLog(await clusterOf(own, other, 8, { damagedBatch: 1, switchedAt, isr: [1, 2] }))
  t.equal(await repaired('00--0-00', '00000000', 1), '00000000')
  const c = await clusterOf('00000000', '--000-00', 8, { damagedBatch: 1, switchedAt: 2, isr: [1, 2] })
  t.match([leaderLog(c), c.node(1).partition().log.compactedTo], ['--000000', 0])
})

t.test('it takes records there that are committed, or that a newer epoch follows', async (t) => {
  for (const damagedBatch of [1, 3])
    for (const [follower, highWatermark] of [
      ['00000', 5],
      ['000002', 0],
    ] as const) {
      const c = await clusterOf('0000-22', follower, highWatermark, { damagedBatch })
      t.same([leaderLog(c), c.registration().isr.includes(2)], ['0000022', true], `${damagedBatch} ${follower}`)
    }
})

t.test('it takes the last record of an epoch from any replica if no gap is near', async (t) => {
  const c = await clusterOf('0000022', '00000', 2, { damagedBatch: 4 })
  t.same([leaderLog(c), c.registration().isr.includes(2)], ['0000022', true])
})

t.test('a follower behind a later gap waits until an operator lets it supply the damaged record', async (t) => {
  const c = await clusterOf('0000-2222-2', '00000', 5, { damagedBatch: 1 })
  const { log } = c.node(1).partition()
  t.same([leaderLog(c), c.registration().isr], ['0x00-2222-2', [1]])
  t.match(log.damage.obstacle, /from broker 2 .*accept-loss/)
  new AcceptedLoss(c.node(1).disk, log.dir).write(log.damage.ranges)
  await c.run(20_000)
  t.same([leaderLog(c), c.registration().isr], ['0000-2222-2', [1, 2]])
})

t.test('in-sync replicas repair each other around the ends of epochs', async (t) => {
  const c = await clusterOf('0-00001122', '0-00001122', 10, { hasAbsent: true })
  c.change({ leader: -1 })
  await damage(c, 1, [2, 6])
  await damage(c, 2, [4])
  c.change({ leader: 1 })
  await c.run(20_000)
  t.same([leaderLog(c), c.node(2).partition().log.damage.ranges], ['0-00001122', []])
})
