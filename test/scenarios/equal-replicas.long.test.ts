import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { segmentFile } from '../../src/log/file-names.ts'
import { resolveConfig } from '../../src/node/config/config.ts'
import { acceptStorageLoss } from '../../src/node/storage/accept-storage-loss.ts'
import { withOtherValues } from '../sim/disk-damage/stored-records.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'
import { ALL, killAll, setAside, topicOn, write } from './written-topic.ts'

const FIRST = segmentFile('/data/t-0', 0, '.log')

async function scrub(c: ScenarioCluster, ids = ALL): Promise<void> {
  await c.run(1000)
  await c.outcome(Promise.all(ids.map((id) => c.components(id).scrubber.runNow())))
  await c.run(3000)
}

/** Gives each batch of the first segment another value and the checksum for it, as another topic would have. */
function makeForeign(c: ScenarioCluster, id: number): void {
  c.node(id).disk.tamper(FIRST, withOtherValues(c.node(id).disk.peek(FIRST)))
  c.components(id).logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
}

for (const odd of [1, 3]) {
  t.test(`a foreign segment on broker ${odd} is set aside, and replaced by that of the majority`, async (t) => {
    const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
    await write(c, 'a', 12)
    const right = c.bytes(1)
    makeForeign(c, odd)
    await scrub(c)
    t.same(
      ALL.map((id) => c.bytes(id)),
      [right, right, right],
    )
    t.same(
      ALL.flatMap((id) => setAside(c, id)),
      ['0-5 diverged'],
    )
  })
}

t.test('a comparison that meets a change of leader is repeated in the same round', async (t) => {
  const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
  await write(c, 'a', 12)
  await c.run(1000)
  const right = c.bytes(1)
  makeForeign(c, 3)
  for (const id of [1, 2]) {
    const replica = c.replica(id)
    const check = replica.check.bind(replica)
    let isRefused = false
    replica.check = (epoch, needsLeader) => {
      if (isRefused || needsLeader) return check(epoch, needsLeader)
      isRefused = true
      return ErrorCode.FENCED_LEADER_EPOCH
    }
  }
  await scrub(c, [3])
  t.same([c.bytes(3), c.replica(3).log.damage.comparison], [right, undefined])
})

/** Lets a replica take itself for outside the ISR, as with metadata that lags. Returns the function that ends this. */
function hideIsr(c: ScenarioCluster, id: number): () => void {
  const replica = c.replica(id)
  Object.defineProperty(replica, 'isInSync', { value: false, configurable: true })
  return () => void Reflect.deleteProperty(replica, 'isInSync')
}

for (const late of [2, 3]) {
  t.test(`the round of broker 3 waits until broker ${late} has learned that it is in the ISR`, async (t) => {
    const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
    await write(c, 'a', 12)
    await c.run(1000)
    const right = c.bytes(1)
    makeForeign(c, 3)
    const reveal = hideIsr(c, late)
    const round = c.components(3).scrubber.runNow()
    await c.run(500)
    reveal()
    await c.outcome(round)
    await c.run(3000)
    t.same([c.bytes(3), c.replica(3).log.damage.comparison], [right, undefined])
  })
}

t.test('a replica that stays outside the ISR reports that it was not compared', async (t) => {
  const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
  await write(c, 'a', 12)
  hideIsr(c, 3)
  await scrub(c, [3])
  t.same(c.replica(3).log.damage.comparison, { differences: [], omissions: ['replicas outside the ISR'] })
})

for (const away of [2, 3])
  t.test(`what a round of broker 3 has left out is compared when broker ${away} is back in the ISR`, async (t) => {
    const c = await scenario(t, { controllers: 1, topics: topicOn(ALL), isChecked: false })
    await write(c, 'a', 12)
    await c.run(1000)
    const right = c.bytes(1)
    makeForeign(c, 3)
    c.cut(away, [1, 5 - away, 101])
    await c.until(() => !c.partition().isr.includes(away), 'a smaller ISR', 90_000)
    await scrub(c, [3])
    t.notSame(c.bytes(3), right)
    c.heal()
    await c.allInSync()
    await c.run(10_000)
    t.same([c.bytes(3), c.replica(3).log.damage.comparison], [right, undefined])
  })

t.test('a broker that has restarted since the last comparison does not count as absent', async (t) => {
  const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
  await write(c, 'a', 12)
  await c.run(1000)
  await c.outcome(c.components(1).scrubber.runNow())
  await c.stop(3)
  c.node(3).boot()
  await c.until(() => c.node(3).state === 'up' && c.partition().isr.length === 3, 'a full ISR')
  await c.metadataApplied()
  await c.outcome(c.components(1).scrubber.runNow())
  t.equal(c.replica(1).log.damage.comparison, undefined)
})

t.test('two replicas that differ change nothing, and report it', async (t) => {
  const c = await scenario(t, { topics: topicOn([1, 2]), isChecked: false })
  await write(c, 'a', 12)
  makeForeign(c, 2)
  const before = [c.bytes(1), c.bytes(2)]
  await scrub(c)
  t.same([c.bytes(1), c.bytes(2)], before)
  t.same(c.replica(1).log.damage.comparison, { differences: [{ start: 0, end: 5, others: [2] }], omissions: [] })
})

for (const id of [1, 2]) {
  t.test(`the round of broker ${id} waits until the follower has learned the high watermark`, async (t) => {
    const c = await scenario(t, { topics: topicOn([1, 2]), isChecked: false })
    await write(c, 'a', 12)
    await c.run(1000)
    makeForeign(c, 2)
    const { log } = c.replica(2)
    Object.defineProperty(log, 'highWatermark', { get: () => 0, set: () => {}, configurable: true })
    const round = c.components(id).scrubber.runNow()
    await c.run(500)
    Reflect.deleteProperty(log, 'highWatermark')
    await c.outcome(round)
    const differences = [{ start: 0, end: 5, others: [3 - id] }]
    t.same(c.replica(id).log.damage.comparison, { differences, omissions: [] })
  })
}

t.test('equal replicas send no records, and an absent one is named', async (t) => {
  const c = await scenario(t, { topics: topicOn(ALL) })
  await write(c, 'a', 12)
  await c.stop(3)
  const reads = [1, 2].map((id) => t.capture(c.replica(id).log, 'readToSend'))
  await scrub(c, [1, 2])
  t.same(
    reads.flatMap((calls) => calls()),
    [],
  )
  t.same(c.replica(1).log.damage.comparison, { differences: [], omissions: ['broker 3 is absent'] })
})

t.test('accept-loss refuses damage that a node without a quorum has found, and changes nothing', async (t) => {
  const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
  await write(c, 'a', 17)
  await c.run(1000)
  const node = c.node(1)
  await c.stop(1)
  killAll(c)
  node.disk.lose(segmentFile('/data/t-0', 5, '.log'))
  node.boot()
  await c.run(20_000)
  node.kill('written')
  const options = { config: resolveConfig({ flags: node.flags }).values, execute: true, print() {} }
  await t.rejects(c.outcome(acceptStorageLoss(node.commandSystem(), options)), /no replica was asked for t-0/)
})

t.test('a log that retention has emptied keeps its end in a copy without empty files', async (t) => {
  const c = await scenario(t, { topics: topicOn([1]), isChecked: false })
  await write(c, 'a', 17)
  await c.configure(2, 't', { 'retention.ms': '1000' })
  await c.until(() => c.replica(1).log.logStartOffset === 17, 'an empty log', 420_000)
  await c.stop(1)
  const { disk } = c.node(1)
  for (const path of disk.paths()) if (path.includes('/t-0/') && disk.peek(path).length === 0) disk.lose(path)
  await c.boot(1)
  const { logStartOffset, logEndOffset, damage } = c.replica(1).log
  t.same([logStartOffset, logEndOffset, damage.losses.lost], [17, 17, []])
})

t.test(
  'accept-loss refuses while a replica has not answered, and that replica later gives the records back',
  async (t) => {
    const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
    await write(c, 'a', 12)
    const right = c.bytes(1)
    await c.stop(3)
    for (const id of [1, 2]) {
      const bytes = c.node(id).disk.peek(FIRST)
      bytes[137]! ^= 1
      c.node(id).disk.tamper(FIRST, bytes)
      c.components(id).logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    }
    await scrub(c, [1, 2])
    const node = c.node(1)
    node.kill('written')
    const options = { config: resolveConfig({ flags: node.flags }).values, execute: true, print() {} }
    await t.rejects(c.outcome(acceptStorageLoss(node.commandSystem(), options)), /broker 3 has not answered for t-0/)
    await c.outcome(acceptStorageLoss(node.commandSystem(), { ...options, force: true }))
    t.not(c.bytes(1), right)
    await c.boot(1)
    await c.boot(3)
    await c.allInSync()
    await scrub(c)
    t.same(
      ALL.map((id) => c.bytes(id)),
      [right, right, right],
    )
  },
)
