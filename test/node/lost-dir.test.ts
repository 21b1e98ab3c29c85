import { resolve } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { DiskError } from '../../src/base/disk.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { KillableSystem } from '../../src/entry/library/killable-system.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { formatStorage } from '../../src/node/storage/format-storage.ts'
import { type DiskHook, MemoryDisk } from '../../src/testing/memory-disk.ts'
import { batchOf, valuesOf, Wire } from '../api/harness.ts'

const PARTITIONS = [0, 1, 2, 3]

function setupOf(dirs: string) {
  return setUp({
    port: 0,
    host: '127.0.0.1',
    flags: { 'log.dirs': dirs, 'odradek.profile': 'production' },
    topics: [{ name: 't', partitions: PARTITIONS.length, replicationFactor: 1, configs: {} }],
  })
}

async function start(t: Test, disk: MemoryDisk, dirs = '/one,/two') {
  const system = new KillableSystem({ ...createSystem(), disk })
  const broker = new Node(system, setupOf(dirs), silentLogger, () => {})
  await broker.start()
  const wire = await Wire.open(broker.listeners[0]!.advertised.port)
  const stop = async () => {
    wire.close()
    await broker.stop()
  }
  t.teardown(() => (system.alive ? stop().catch(() => {}) : wire.close()))
  return {
    broker,
    stop,
    crash() {
      system.kill()
      disk.crash('written')
    },
    async produce(partition: number, value: string) {
      const topicData = [{ name: 't', partitionData: [{ index: partition, records: batchOf([value]) }] }]
      const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topicData })
      return responses[0]!.partitionResponses[0]!.errorCode
    },
    async values(partition: number) {
      const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes: 100_000 }]
      const body = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: 't', partitions }], forgottenTopicsData: [] }
      const { records, errorCode } = (await wire.send(API_KEY.FETCH, 11, body)).responses[0]!.partitions[0]!
      return errorCode === ErrorCode.NONE ? valuesOf(records) : errorCode
    },
    /** Deletes the topic, and creates a new topic of the same name. */
    async recreate() {
      const deleted = await wire.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['t'], timeoutMs: 10_000 })
      t.equal(deleted.responses[0]!.errorCode, ErrorCode.NONE)
      await broker.createTopics(setupOf(dirs).topics)
      await broker.components!.broker!.settled()
    },
    async leaders() {
      const { topics } = await wire.send(API_KEY.METADATA, 9, { topics: [{ name: 't' }] })
      return new Map(topics[0]!.partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
    },
  }
}

/**
 * Starts a broker, writes a record to each partition, and stops the broker. Returns the partitions that are stored in
 * the log directory /two (`there`), and the remaining partitions (`here`).
 */
async function filled(t: Test, disk: MemoryDisk): Promise<{ here: number[]; there: number[] }> {
  const first = await start(t, disk)
  for (const partition of PARTITIONS) t.equal(await first.produce(partition, 'kept'), ErrorCode.NONE)
  await first.stop()
  const there = PARTITIONS.filter((partition) => disk.exists(`/two/t-${partition}`))
  t.ok(there.length > 0 && there.length < PARTITIONS.length, 'both directories have partitions')
  return { here: PARTITIONS.filter((partition) => !there.includes(partition)), there }
}

const refuse =
  (code: string): DiskHook =>
  ({ path }) =>
    path.startsWith('/two') ? new DiskError(code, `cannot open ${path}: ${code}`) : undefined

for (const [what, hide, restore] of [
  ['has a file in its place', coverWithFile, uncover],
  ['is read-only', (disk: MemoryDisk) => (disk.hook = refuse('EROFS')), (disk: MemoryDisk) => (disk.hook = undefined)],
  [
    'is not accessible',
    (disk: MemoryDisk) => (disk.hook = refuse('EACCES')),
    (disk: MemoryDisk) => (disk.hook = undefined),
  ],
] as const) {
  t.test(
    `a log directory that cannot be opened at startup (because it ${what}) stays offline until a later start can open it`,
    async (t) => {
      const disk = new MemoryDisk({ wallMs: () => Date.now() })
      const { here, there } = await filled(t, disk)
      hide(disk)
      const second = await start(t, disk)
      const leaders = await second.leaders()
      for (const partition of there) {
        t.equal(leaders.get(partition), -1, 'no leader')
        t.type(await second.produce(partition, 'lost'), 'number')
        t.not(await second.produce(partition, 'lost'), ErrorCode.NONE)
        t.notOk(disk.exists(`/one/t-${partition}`), 'not created in the other directory')
      }
      t.equal(await second.produce(here[0]!, 'more'), ErrorCode.NONE, 'the other directory is served')
      await second.stop()
      restore(disk)
      const third = await start(t, disk)
      for (const partition of there) t.strictSame(await third.values(partition), ['kept'])
      t.strictSame(await third.values(here[0]!), ['kept', 'more'])
      t.equal(await third.produce(there[0]!, 'again'), ErrorCode.NONE)
      await third.stop()
    },
  )
}

for (const kind of ['clean stop', 'crash'] as const) {
  t.test(
    `a broker that restarts with a full disk still serves the records on that disk (its previous run ended with a ${kind})`,
    async (t) => {
      const disk = new MemoryDisk({ wallMs: () => Date.now() })
      const { there } = await filled(t, disk)
      if (kind === 'crash') {
        const running = await start(t, disk)
        t.equal(await running.produce(there[0]!, 'unflushed'), ErrorCode.NONE)
        running.crash()
      }
      disk.hook = ({ kind, path }) =>
        kind === 'write' && path.startsWith('/two')
          ? new DiskError('ENOSPC', `cannot write ${path}: ENOSPC`)
          : undefined
      const second = await start(t, disk)
      const expected = kind === 'crash' ? ['kept', 'unflushed'] : ['kept']
      t.strictSame(await second.values(there[0]!), expected)
      t.ok(second.broker.components!.logs.dirs.every(({ isOnline }) => isOnline))
      disk.hook = undefined
      t.equal(await second.produce(there[0]!, 'after'), ErrorCode.NONE, 'writes work again when there is room')
      await second.stop()
      t.strictSame(await (await start(t, disk)).values(there[0]!), [...expected, 'after'])
    },
  )
}

t.test(
  'if one log directory holds data and another is empty, the broker refuses to start until the empty directory is formatted',
  async (t) => {
    const disk = new MemoryDisk({ wallMs: () => Date.now() })
    const { here, there } = await filled(t, disk)
    disk.rename('/two', '/unmounted')
    await t.rejects(start(t, disk), {
      name: 'LogDirError',
      message:
        /^log directory \S+two is empty, while \S+one is in use by node \d+: mount its disk, or, .* storage format --ignore-f/,
    })
    t.strictSame(
      disk.list('/two').filter(({ name }) => name !== '.lock'),
      [],
      'untouched',
    )
    t.ok(disk.exists('/one/.kafka_cleanshutdown'), 'the other directory keeps its mark of a clean shutdown')
    disk.removeTree('/two')
    disk.rename('/unmounted', '/two')
    const mounted = await start(t, disk)
    t.strictSame(await mounted.values(there[0]!), ['kept'])
    await mounted.stop()

    disk.removeTree('/two')
    const { config } = setupOf('/one,/two')
    const options = {
      clusterId: mounted.broker.clusterId,
      firstVoters: { kind: 'none' },
      ignoreFormatted: true,
    } as const
    t.strictSame(formatStorage({ ...createSystem(), disk }, { config: config.values, ...options }), ['/two'])
    const accepted = await start(t, disk)
    t.strictSame(await accepted.values(here[0]!), ['kept'])
    for (const partition of there) {
      t.equal((await accepted.leaders()).get(partition), -1, 'a new empty log does not lead')
    }
    await accepted.stop()
  },
)

for (const when of ['before the start', 'while running'] as const) {
  t.test(
    `if a topic is recreated while a log directory is offline, the old records do not come back with the directory (disk failed ${when})`,
    async (t) => {
      const disk = new MemoryDisk({ wallMs: () => Date.now() })
      const { there } = await filled(t, disk)
      if (when === 'before the start') coverWithFile(disk)
      const second = await start(t, disk)
      if (when === 'while running') {
        disk.hook = refuse('EIO')
        t.not(await second.produce(there[0]!, 'lost'), ErrorCode.NONE)
      }
      await second.recreate()
      for (const partition of PARTITIONS) t.equal(await second.produce(partition, 'new'), ErrorCode.NONE)
      await second.stop()
      disk.hook = undefined
      if (when === 'before the start') uncover(disk)
      for (const time of ['first', 'second']) {
        const later = await start(t, disk)
        for (const partition of PARTITIONS) t.strictSame(await later.values(partition), ['new'], `${time} start`)
        await later.stop()
      }
    },
  )
}

t.test(
  'a start that fails because the port is in use leaves the clean shutdown files in the log directories unchanged',
  async (t) => {
    const disk = new MemoryDisk({ wallMs: () => Date.now() })
    await filled(t, disk)
    const mark = disk.readFile('/one/.kafka_cleanshutdown').toString()
    const other = await start(t, new MemoryDisk({ wallMs: () => Date.now() }))
    const { port } = other.broker.listeners[0]!.advertised
    const setup = setUp({ port, host: '127.0.0.1', flags: { 'log.dirs': '/one,/two' } })
    const refused = new Node({ ...createSystem(), disk }, setup, silentLogger, () => {})
    await t.rejects(refused.start(), { code: 'EADDRINUSE' })
    for (const dir of ['/one', '/two']) t.equal(disk.readFile(`${dir}/.kafka_cleanshutdown`).toString(), mark)
  },
)

t.test('an unformatted log directory is accepted if no log directory holds data', async (t) => {
  const disk = new MemoryDisk({ wallMs: () => Date.now() })
  disk.makeDir('/one')
  disk.makeDir('/one/lost+found')
  const broker = await start(t, disk)
  t.strictSame(await broker.values(0), [])
})

t.test(
  'a broker whose only log directory cannot be opened fails to start, and the error gives the reason',
  async (t) => {
    const disk = new MemoryDisk()
    disk.open('/file', { create: true }).close()
    await t.rejects(start(t, disk, '/file'), {
      name: 'DiskError',
      message: `log directory ${resolve('/file')} cannot be used: it is a file`,
    })
    disk.hook = ({ path }) => (path.startsWith('/data') ? new DiskError('EACCES', 'no') : undefined)
    await t.rejects(start(t, disk, '/data'), {
      message: `log directory ${resolve('/data')} cannot be used: this user may not write to it`,
    })
  },
)

function coverWithFile(disk: MemoryDisk): void {
  disk.rename('/two', '/hidden')
  disk.open('/two', { create: true }).close()
}

function uncover(disk: MemoryDisk): void {
  disk.remove('/two')
  disk.rename('/hidden', '/two')
}
