import t from 'tap'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { findProblems } from '../../../src/log/dirs/find-problems.ts'
import { LogManager } from '../../../src/log/dirs/log-manager.ts'
import { CHECKPOINTS } from '../../../src/log/dirs/stored-dir.ts'
import { PARTITION_METADATA_FILE, SIDE_FILES } from '../../../src/log/file-names.ts'
import { logConfig } from '../../../src/log/log-config.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { batch, configWith, NOW_MS, TOPIC_ID } from '../world.ts'

function open(disk: MemoryDisk): Promise<LogManager> {
  const time = new ManualTime(NOW_MS)
  const system = { clock: time, timers: time, random: new SeededRandom(7), disk }
  const config = defaultsOf(logConfig)
  return LogManager.start({ system, dirs: ['/a'], config, logger: silentLogger, identity: { nodeId: 1 } })
}

async function diskWithRecords(): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  const manager = await open(disk)
  const log = manager.getOrCreate('orders', 0, TOPIC_ID, configWith())
  log.appendAsLeader(batch({ count: 3 }), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
  log.write()
  await manager.shutdown()
  return disk
}

t.test('a start leaves alone the folders and files that no broker has written', async (t) => {
  const disk = await diskWithRecords()
  const foreign = ['/a/backup-2025/b.deleted', '/a/hidden-0/.gitkeep']
  const beside = ['b.deleted', 'b.cleaned', 'b.swap', 'b.salvaged'].map((name) => `/a/orders-0/${name}`)
  for (const dir of ['/a/backup-2025', '/a/hidden-0']) disk.makeDir(dir)
  for (const file of [...foreign, ...beside]) disk.replaceFile(file, 'mine')
  const manager = await open(disk)
  manager.found.retainOnly(({ topic }) => topic === 'orders')
  for (const file of [...foreign, ...beside]) t.ok(disk.exists(file), file)
  t.equal(disk.list('/a/backup-2025').length, 1)
  t.throws(() => manager.getOrCreate('backup', 2025, TOPIC_ID, configWith()), /of that name is in the way/)
  t.equal(manager.getOrCreate('hidden', 0, TOPIC_ID, configWith()).logEndOffset, 0)
})

t.test('an oversized file counts as damaged, and is not read', async (t) => {
  const ofLog = [PARTITION_METADATA_FILE, ...Object.values(SIDE_FILES).map(({ name }) => name)]
  const files = [...ofLog.map((name) => `orders-0/${name}`), ...Object.values(CHECKPOINTS), '.kafka_cleanshutdown']
  for (const name of files) {
    const disk = await diskWithRecords()
    const file = `/a/${name}`
    disk.replaceFile(file, '')
    const [stat, readFile] = [disk.stat.bind(disk), disk.readFile.bind(disk)]
    const isHuge = (path: string) => path === file && stat(path)?.size === 0
    disk.stat = (path) => (isHuge(path) ? { ...stat(path)!, size: 600e6 } : stat(path))
    disk.readFile = (path) => {
      if (isHuge(path)) throw new RangeError('Cannot create a string that long')
      return readFile(path)
    }
    if (name.startsWith('orders-0/')) {
      const { environment } = await open(new MemoryDisk())
      t.match([...findProblems({ ...environment, disk }, '/a/orders-0')][0]?.problem, /it has 600000000 bytes/, name)
    }
    t.equal((await open(disk)).get('orders', 0)?.logEndOffset, 3, name)
  }
})

t.test('a crash at any step of taking back a stray directory leaves its records for the next start', async (t) => {
  const disk = await diskWithRecords()
  const middle = await open(disk)
  middle.found.retainOnly(() => false)
  middle.getOrCreate('orders', 0, TOPIC_ID, configWith())
  await middle.shutdown()
  const manager = await open(disk)
  const copies: MemoryDisk[] = []
  disk.observer = () => void copies.push(disk.copy())
  manager.found.takeBack(({ topic }) => topic)
  t.ok(copies.length > 2)
  for (const [step, copy] of [...copies, disk.copy()].entries()) {
    for (const kind of ['written', 'synced', 'journaled'] as const) {
      const crashed = copy.copy()
      crashed.crash(kind)
      const next = await open(crashed)
      next.found.takeBack(({ topic }) => topic)
      t.equal(next.get('orders', 0)?.logEndOffset, 3, `${kind} at step ${step}`)
    }
  }
})

t.test('a stray log that is taken back reports a loss if the partition had more records', async (t) => {
  for (const formerEnd of [3, 4]) {
    const disk = await diskWithRecords()
    disk.rename('/a/orders-0', `/a/orders-0.${'a'.repeat(32)}-stray`)
    disk.replaceFile('/a/topic-id-checkpoint', `0\n1\n${TOPIC_ID}:orders 0 0\n`)
    for (const name of ['recovery-point', 'replication'])
      disk.replaceFile(`/a/${name}-offset-checkpoint`, `0\n1\norders 0 ${formerEnd}\n`)
    const manager = await open(disk)
    manager.found.takeBack(({ topic }) => topic)
    const { damage, logEndOffset } = manager.get('orders', 0)!
    const errors = t.capture(manager.environment.logger, 'error')
    damage.losses.noteLeading(logEndOffset)
    t.match(
      errors().map(({ args }) => args),
      formerEnd > 3 ? [[/records are lost/, { firstOffset: 3, lastOffset: 3 }, 'damage']] : { length: 0 },
    )
    errors.restore()
  }
})
