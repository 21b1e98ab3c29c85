import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { DiskError } from '../../src/base/disk.ts'
import { damageOf } from '../../src/node/damage-evidence.ts'
import { healthMetrics } from '../../src/node/metrics/health.ts'
import { sickNodes } from '../../src/tools/findings/checks/sick-nodes.ts'
import { MIB, SlowVolume } from '../log/shared/space/slow-volume.ts'
import { CLIENT_PORT, type ClusterSpec, type ScenarioCluster, scenario } from './cluster.ts'

/** Stands for 1 MiB. A disk writes 5 of them in a second. */
const UNIT = MIB / 16
const BYTES_PER_MS = UNIT / 200
const CONFIG = {
  'replica.fetch.max.bytes': `${UNIT}`,
  'replica.fetch.response.max.bytes': `${2 * UNIT}`,
  'replica.lag.time.max.ms': '10000',
}

async function start(t: Test, spec: ClusterSpec) {
  const volumes: SlowVolume[] = []
  const prepare: ClusterSpec['prepare'] = (world) => {
    Object.assign(world, { traits: { ...world.traits, limits: { pacingUnitBytes: UNIT } } })
    for (const { disk } of world.nodes) volumes.push(new SlowVolume(disk, world.time, BYTES_PER_MS))
  }
  const c = await scenario(t, { isChecked: false, ...spec, prepare, config: { ...CONFIG, ...spec.config } })
  return { c, volumes }
}

/** Keeps five requests of a quarter unit in flight on one connection. Resolves with the offsets in the order of sending. */
async function backfill(
  c: ScenarioCluster,
  id: number,
  units: number,
  { index = 0, acks = 1 } = {},
): Promise<number[]> {
  const client = c.workload.client(`backfill${id}`)
  const offsets: number[] = []
  let sent = 0
  const send = async () => {
    while (sent < 4 * units) {
      const at = sent++
      const record = {
        timestamp: Math.floor(c.world.time.wallMs()),
        key: Buffer.from(`${at}`),
        value: Buffer.alloc(UNIT / 4),
      }
      const topicData = [{ name: 't', partitionData: [{ index, records: buildBatch({ records: [record] }) }] }]
      const body = { acks, timeoutMs: 30_000, topicData }
      const { responses } = await client.request({ host: `n${id}`, port: CLIENT_PORT }, API_KEY.PRODUCE, body, {
        version: 12,
        timeoutMs: 30_000,
      })
      offsets[at] = Number(responses[0]!.partitionResponses[0]!.baseOffset)
    }
  }
  await Promise.all(Array.from({ length: 5 }, send))
  return offsets
}

function isBounded(t: Test, { maxDirtyBytes }: SlowVolume, units: number): void {
  t.ok(maxDirtyBytes < units * UNIT, `at most ${Math.round(maxDirtyBytes / UNIT)} units were unsynced`)
}

t.test('a backfill with acks=1 on all brokers slows only itself, and the operator learns of it', async (t) => {
  const { c, volumes } = await start(t, {
    topics: {
      t: {
        replicas: [
          [1, 2, 3],
          [2, 3, 1],
          [3, 1, 2],
        ],
      },
      small: { replicas: [[1, 2, 3]] },
    },
  })
  const filled = Promise.all([1, 2, 3].map((id) => backfill(c, id, 70, { index: id - 1 })))
  const { pacer } = c.replica(1).log.volume!.writeBack!
  const charges = t.capture(pacer, 'charge', pacer.charge)
  const writes: Promise<{ errorCode: number }>[] = []
  for (let count = 0; count < 32; count++) {
    writes.push(c.produce(1, ['v'], { topic: 'small', timeoutMs: 500 }))
    await c.run(1000)
  }
  t.ok((await Promise.all(writes)).every(({ errorCode }) => errorCode === ErrorCode.NONE))
  const small = charges().filter(({ args: [, bytes] }) => bytes < 1000)
  t.ok(small.length > 20, 'the volume was behind at the small writes')
  t.ok(
    small.every((call) => 'returned' in call && call.returned === undefined),
    'none of them was held',
  )
  const evidence = [/volume of \/data/, /held writers/, /holds client .*backfill1/]
  t.match(sickNodes([damageOf(1, c.components(1))]), [{ kind: 'disk-behind', evidence }])
  const metric = (end: string) =>
    healthMetrics(1, c.components(1)).find(({ name }) => name.endsWith(end))!.samples[0]!.value
  t.ok(metric('unsynced_bytes') > UNIT && metric('held_seconds_total') > 16)
  t.ok(volumes[0]!.writtenBytes > 0.95 * 32_000 * BYTES_PER_MS, 'the disk is never idle')
  for (const offsets of await c.outcome(filled))
    t.ok(
      offsets.every((offset, at) => offset === at),
      'nothing is refused or reordered',
    )
  for (const volume of volumes) isBounded(t, volume, 25)
  t.same(c.partitionChanges, [], 'no ISR or leader has changed')
})

t.test('followers with slower disks than their leader are held, in the ISR and while they catch up', async (t) => {
  const { c, volumes } = await start(t, { controllers: 1, topics: { t: { replicas: Array(30).fill([1, 2, 3]) } } })
  volumes[0]!.bytesPerMs *= 100
  await c.stop(3)
  for (let index = 0; index < 30; index++) await c.outcome(backfill(c, 1, 2, { index, acks: -1 }))
  await c.boot(3)
  await c.allInSync()
  isBounded(t, volumes[1]!, 40)
  isBounded(t, volumes[2]!, 20)
})

t.test('compaction and a move between directories are held', async (t) => {
  const config = { 'log.dirs': '/data,/other', 'log.cleaner.backoff.ms': '500' }
  const topics = { t: { replicas: [[1]], configs: { 'cleanup.policy': 'compact' } } }
  const { c, volumes } = await start(t, { brokers: 1, config, topics })
  await c.outcome(backfill(c, 1, 80))
  const { log } = c.replica(1)
  log.roll()
  await c.until(() => log.compactedTo === log.logEndOffset, 'the compaction')
  isBounded(t, volumes[0]!, 20)
  const path = log.parentDir === '/data' ? '/other' : '/data'
  await c.ask(1, API_KEY.ALTER_REPLICA_LOG_DIRS, { dirs: [{ path, topics: [{ name: 't', partitions: [0] }] }] })
  await c.until(() => c.replica(1).log.parentDir === path, 'the move')
  isBounded(t, volumes[0]!, 30)
})

t.test('a failed write-back takes its directory offline, and the held producer gets its answers', async (t) => {
  const { c, volumes } = await start(t, {
    controllers: 1,
    config: { 'log.dirs': '/meta,/data' },
    topics: {
      t: {
        replicas: [
          [1, 2, 3],
          [1, 2, 3],
        ],
      },
    },
  })
  const index = c.replica(1).log.parentDir === '/data' ? 0 : 1
  const filled = backfill(c, 1, 30, { index })
  await c.run(1000)
  volumes[0]!.error = new DiskError('EIO', 'bad disk')
  t.equal((await c.outcome(filled, 3000)).at(-1), -1)
  t.same(
    c.components(1).logs.dirs.map(({ isOnline }) => isOnline),
    [true, false],
  )
  t.equal((await c.outcome(c.produce(1, ['v'], { index: 1 - index }))).errorCode, ErrorCode.NONE)
})

t.test('odradek.disk.pacing.enable=false leaves the pages to the operating system', async (t) => {
  const { c, volumes } = await start(t, {
    brokers: 1,
    config: { 'odradek.disk.pacing.enable': 'false' },
    topics: { t: { replicas: [[1]] } },
  })
  await c.outcome(backfill(c, 1, 30), 1000)
  t.equal(volumes[0]!.calls, 0)
})
