// No turn of the event loop grows with what is stored (ADR 2). Each case runs twice, the second time with ten times the
// bytes or the files, and compares the most that one turn has done synchronously on a broker's disk.
import t, { type Test } from 'tap'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { giveBack } from '../../src/base/slabs.ts'
import type { Log } from '../../src/log/log.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { Cluster, ROUNDS_MS } from '../replica/cluster.ts'
import { batch, PRODUCE_VERSION } from '../replica/world.ts'
import { type Cost, CountingDisk } from './counting-disk.ts'
import { flipBit } from './world.ts'

interface Shape {
  /** The number of batches in the smaller run. */
  readonly batches: number
  readonly valueBytes: number
  /** Whether each batch has a segment of its own on broker 1. */
  readonly rolls: boolean
}

const LARGE_SEGMENT: Shape = { batches: 24, valueBytes: 60_000, rolls: false }
const MANY_SEGMENTS: Shape = { batches: 40, valueBytes: 100, rolls: true }
/** Slices end at other places in the two runs. */
const LEVEL = 1.5

/** Two brokers with the topic t. Broker 1 leads it, and its disk counts. */
class Scene {
  readonly c: Cluster
  readonly disk: CountingDisk
  /** The offset after the records that both brokers have. */
  end = 0

  constructor(c: Cluster) {
    this.c = c
    this.disk = new CountingDisk(c.node(1).disk, c.time)
  }

  get log(): Log {
    return this.c.node(1).partition().log
  }

  async fill({ batches, valueBytes, rolls }: Shape, factor: number): Promise<void> {
    this.c.createTopic('t', { replicas: [1, 2] })
    for (; this.end < batches * factor; this.end++) {
      await this.produce(valueBytes)
      if (rolls) this.log.roll()
    }
    await this.c.run(ROUNDS_MS)
    this.c.node(1).logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  }

  async produce(valueBytes: number): Promise<void> {
    const records = batch(valueBytes, { producerId: 7, producerEpoch: 0, baseSequence: this.log.logEndOffset })
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
    const request = { acks: 1, timeoutMs: 1000, origin: 'client', apiVersion: PRODUCE_VERSION, entries } as const
    await this.c.settled(this.c.node(1).replicas.append(request))
  }

  /** Gives broker 1 a record that broker 2 lacks. */
  async diverge(): Promise<void> {
    this.c.pause(2)
    await this.produce(10)
  }

  async electOther(): Promise<void> {
    this.c.change({ leader: 2 })
    this.c.resume(2)
    await this.c.run(ROUNDS_MS)
  }

  async restart(meanwhile = () => {}): Promise<void> {
    await this.c.settled(this.c.node(1).stop())
    meanwhile()
    await this.c.settled(this.c.start(1))
  }

  async count<T>(action: () => T): Promise<Awaited<T>> {
    await this.c.time.settle()
    this.disk.reset()
    return await action()
  }

  /** Counts something that needs time to pass. */
  countRunning<T>(action: () => T, ms = ROUNDS_MS): Promise<Awaited<T>> {
    return this.count(async () => (await Promise.all([action(), this.c.run(ms)]))[0])
  }

  files(part: string): string[] {
    return this.c
      .node(1)
      .disk.paths()
      .filter((path) => path.includes(part))
  }
}

function staysLevel(what: string, shape: Shape, run: (t: Test, scene: Scene) => Promise<void>): void {
  t.test(`no turn grows with the log in ${what}`, async (t) => {
    const costs: Cost[] = []
    for (const factor of [1, 10]) {
      const config = { 'log.segment.delete.delay.ms': 1000, 'odradek.set.aside.retention.ms': 10_000 }
      const scene = new Scene(await Cluster.start({ brokers: 2, config }))
      await scene.fill(shape, factor)
      await run(t, scene)
      costs.push(scene.disk.worstTurn)
    }
    const [small, large] = costs as [Cost, Cost]
    t.ok(large.operations <= LEVEL * small.operations, `${small.operations} and ${large.operations} operations`)
    // The indexes of one segment are read and written whole.
    t.ok(large.bytes <= LEVEL * small.bytes + 8192, `${small.bytes} and ${large.bytes} bytes`)
  })
}

const lastSequence = ({ producers }: Log) => producers.producers.get(7)?.lastSequence

staysLevel('a change of leader, which reads only around the cut', LARGE_SEGMENT, async (t, s) => {
  await s.diverge()
  await s.count(() => s.electOther())
  t.same([s.log.logEndOffset, lastSequence(s.log)], [s.end, s.end - 1])
  t.ok(s.disk.readBytes < 200_000, `${s.disk.readBytes} bytes read`)
})

staysLevel('a truncation that replays the producer state', LARGE_SEGMENT, async (t, s) => {
  await s.diverge()
  await s.restart()
  await s.count(() => s.electOther())
  t.same([s.log.logEndOffset, lastSequence(s.log)], [s.end, s.end - 1])
  t.ok(s.disk.readBytes > s.log.sizeBytes)
})

staysLevel('a truncation that sets records aside, and copies a file that was sent', LARGE_SEGMENT, async (t, s) => {
  for (; s.log.logEndOffset < 2 * s.end;) await s.produce(LARGE_SEGMENT.valueBytes)
  s.c.kill(2)
  s.log.segments[0]!.range(0, s.log.sizeBytes, () => undefined)!.release()
  t.ok(await s.countRunning(() => s.log.truncate({ kind: 'cut', to: s.end }, { keepAs: 'diverged' })))
  t.match(s.c.node(1).logs.environment.setAside.list(), [{ start: s.end, bytes: s.log.sizeBytes }])
  t.notOk(s.log.segments[0]!.endsInSentRange)
})

staysLevel('a truncation that meets damage', LARGE_SEGMENT, async (t, s) => {
  const { path, sizeBytes } = s.log.segments[0]!
  await s.diverge()
  await s.restart()
  flipBit(s.c.node(1).disk, path, sizeBytes - sizeBytes / s.end + 16, 5)
  await s.count(() => s.electOther())
  t.ok(s.c.bytes(1).equals(s.c.bytes(2)))
})

staysLevel('a truncation of many segments', MANY_SEGMENTS, async (t, s) => {
  s.c.kill(2)
  t.ok(await s.countRunning(() => s.log.truncate({ kind: 'cut', to: 0 }, { keepAs: 'refetched' })))
  t.same([s.log.logEndOffset, s.files(`t-0.0-${s.end}.refetched`).length], [0, s.end])
})

staysLevel('the deletion of a topic', MANY_SEGMENTS, async (t, s) => {
  await s.countRunning(() => s.c.deleteTopic('t'))
  t.same(s.files('/t-0'), [])
})

staysLevel('a reassignment, and the expiry of what it sets aside', MANY_SEGMENTS, async (t, s) => {
  await s.countRunning(() => s.c.change({ leader: 2, isr: [2], replicas: [2] }))
  t.equal(s.files('reassigned').length, s.end)
  await s.c.run(120_000)
  t.same(s.files('/t-0'), [])
})

staysLevel('retention', MANY_SEGMENTS, async (t, s) => {
  await s.restart()
  s.c.setConfig(RESOURCE.TOPIC, 't', 'retention.ms', '1')
  await s.countRunning(() => s.c.node(1).logs.cleaner.removeOldSegments())
  t.same([s.log.logStartOffset, s.files('.log').length], [s.end, 1])
})

staysLevel('the limit of a log directory', MANY_SEGMENTS, async (t, s) => {
  await s.countRunning(() => s.c.node(1).logs.limit.apply([s.log], 200))
  t.equal(s.log.logStartOffset, s.end - 1)
})

staysLevel('a compaction', MANY_SEGMENTS, async (t, s) => {
  await s.restart()
  s.c.setConfig(RESOURCE.TOPIC, 't', 'cleanup.policy', 'compact')
  s.c.setConfig(RESOURCE.TOPIC, 't', 'min.compaction.lag.ms', '1')
  await s.countRunning(() => s.c.node(1).logs.cleaner.compactDirtiest())
  t.equal(s.log.compactedTo, s.end)
})

staysLevel('a search by timestamp', MANY_SEGMENTS, async (t, s) => {
  await s.restart()
  t.equal(await s.countRunning(() => s.log.offsetForTimestamp(s.c.time.wallMs())), undefined)
})

async function restartWithUnreadableTimeIndex(s: Scene): Promise<void> {
  s.log.roll()
  await s.restart()
  s.c.node(1).disk.failReads(s.log.segments[0]!.timeIndex.path, { start: 0, end: 1 })
}

staysLevel('retention with a bad block in a time index', LARGE_SEGMENT, async (t, s) => {
  await restartWithUnreadableTimeIndex(s)
  await s.countRunning(() => s.c.node(1).logs.cleaner.removeOldSegments())
  t.same([s.log.logStartOffset, s.log.segments[0]!.knowsMaxTimestamp], [0, true])
})

staysLevel('a search by timestamp with a bad block in a time index', LARGE_SEGMENT, async (t, s) => {
  await restartWithUnreadableTimeIndex(s)
  t.match(await s.countRunning(() => s.log.offsetForTimestamp(1)), { offset: 0 })
})

staysLevel('a repair', { ...LARGE_SEGMENT, batches: 36 }, async (t, s) => {
  const { path, sizeBytes } = s.log.segments[0]!
  const { disk } = s.c.node(1)
  await s.electOther()
  disk.tamper(path, disk.peek(path).fill(0, sizeBytes / 12, (11 * sizeBytes) / 12))
  const read = async () =>
    giveBack((await s.log.read({ offset: s.end / 2, maxBytes: 1, upTo: s.end, minOneBatch: true })).records)
  await s.countRunning(() => read().catch(() => {}))
  t.ok(s.c.bytes(1).equals(s.c.bytes(2)))
})

for (const shape of [LARGE_SEGMENT, MANY_SEGMENTS]) {
  staysLevel(`the load of a coordinator from ${shape.rolls ? 'many segments' : 'one segment'}`, shape, async (t, s) => {
    await s.restart()
    let bytes = 0
    await s.countRunning(async () => {
      for await (const { length } of s.c.node(1).replicas.readBatches('t', 0)) bytes += length
    })
    t.equal(bytes, s.log.sizeBytes)
  })
}
