import t from 'tap'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { pause } from '../../../../src/base/time.ts'
import type { Log } from '../../../../src/log/log.ts'
import { createLogEnvironment } from '../../../../src/log/shared/environment.ts'
import { Volume } from '../../../../src/log/shared/space/volume.ts'
import { Volumes } from '../../../../src/log/shared/space/volumes.ts'
import { WriteBack } from '../../../../src/log/shared/space/write-back.ts'
import { LogWorld, NOW_MS } from '../../world.ts'
import { SlowVolume } from './slow-volume.ts'

/** Stands for 1 MiB. The disk writes 20 of them in a second. */
const UNIT = 8192

function stage() {
  const world = new LogWorld()
  const { time, disk } = world
  const slow = new SlowVolume(disk, time, UNIT / 50)
  const system = { ...world.environment, limits: { pacingUnitBytes: UNIT } }
  const said: string[] = []
  const logger = Object.assign(Object.create(silentLogger), { info: (text: string) => said.push(text) })
  const writeBack = new WriteBack({ dir: '/data', system, logger, maxBurstBytes: 1000 * UNIT })
  const config = { 'odradek.disk.reserve.bytes': 0 }
  const volumes = new Volumes([new Volume('/data', { system, config, logger: silentLogger, isKept: false, writeBack })])
  const environment = createLogEnvironment(system, silentLogger, undefined, volumes)
  const failed: Log[] = []
  let logs = 0
  const open = () => world.open({ environment, dir: `/data/u-${logs++}`, onFailure: (log) => failed.push(log) })
  const write = (log: Log, units: number): number => {
    world.log = log
    return world.append(buildBatch({ records: [{ timestamp: NOW_MS, key: null, value: Buffer.alloc(units * UNIT) }] }))
      .sizeBytes
  }
  /** Writes until the test ends, and obeys the holds. */
  const writer = (units: number, pauseMs: number, log = open()) => {
    const counts = { bytes: 0, holds: 0 }
    const run = async () => {
      for (;;) {
        const bytes = write(log, units)
        const hold = writeBack.pacer.charge({ key: counts, name: 'w', isWanted: () => true }, bytes)
        counts.bytes += bytes
        if (hold) counts.holds++
        await (hold ?? pause(time, pauseMs))
      }
    }
    void run()
    return counts
  }
  return { time, disk, slow, writeBack, failed, said, environment, open, write, writer }
}

t.test('large writers share the disk equally whatever their requests, and a small one is never held', async (t) => {
  const { time, slow, writer } = stage()
  const [large, java, small] = [writer(1, 1), writer(1 / 16, 1), writer(0, 50)]
  await time.run(5000)
  t.ok(slow.maxDirtyBytes < 14 * UNIT, `${slow.maxDirtyBytes / UNIT} units were unsynced`)
  t.ok(slow.writtenBytes > 95 * UNIT, 'the disk is never idle')
  t.ok(large.bytes < 1.5 * java.bytes && java.bytes < 1.5 * large.bytes, `${large.bytes} and ${java.bytes} bytes`)
  t.equal(small.holds, 0)
})

t.test('where only whole files can be synced, nothing is synced or held, and the log says so once', async (t) => {
  const { time, slow, writer, said } = stage()
  slow.writesRanges = false
  const large = writer(1, 20)
  await time.run(2000)
  t.same([slow.calls, large.holds, said], [0, 0, ['writes are not paced: this system can sync only whole files']])
})

t.test('nothing is paced on a device whose traffic is unknown', async (t) => {
  const { time, slow, writer, said, disk } = stage()
  Object.assign(disk, { trafficOf: () => undefined })
  const large = writer(1, 20)
  await time.run(2000)
  t.same([slow.calls, large.holds, said.length], [0, 0, 1])
})

t.test('a writer is not held for the queue of a neighbour, but again when it outruns the device', async (t) => {
  const { time, slow, writer, said } = stage()
  Object.assign(slow, { bytesPerMs: UNIT / 400, neighbourBytesPerMs: UNIT / 30 })
  const steady = writer(1 / 2, 50)
  await time.run(5000)
  const { holds, bytes } = steady
  await time.run(10_000)
  t.same([steady.holds - holds, Math.round((steady.bytes - bytes) / UNIT / 10), said.length], [0, 10, 1])
  const backfill = writer(1, 10)
  await time.run(2000)
  t.ok(backfill.holds > 0)
})

t.test('a neighbour with a small part of the device does not end the pacing', async (t) => {
  const { time, slow, writer, said } = stage()
  slow.neighbourBytesPerMs = UNIT / 200
  writer(1, 1)
  await time.run(10_000)
  t.same([slow.maxDirtyBytes < 14 * UNIT, said], [true, []])
})

t.test('a quick disk is left to the operating system, until a later measurement finds it slow', async (t) => {
  const { time, slow, write, writer, open, said } = stage()
  slow.bytesPerMs = UNIT
  const log = open()
  for (let count = 0; count < 100; count++) {
    write(log, 2)
    await time.run(10)
  }
  t.same([Math.round(slow.writtenBytes / UNIT / 10), said.length], [13, 1])
  slow.bytesPerMs = UNIT / 50
  await time.run(30_000)
  const backfill = writer(1, 10)
  await time.run(2000)
  t.ok(backfill.holds > 0)
})

t.test('a step leaves out the page that the next append needs', async (t) => {
  const { time, slow, write, open } = stage()
  const bytes = write(open(), 3 / 8)
  await time.run(6000)
  t.same([slow.lastStepEnd, bytes > slow.lastStepEnd], [(3 / 8) * UNIT, true])
})

t.test('small writers are held if together they outrun the disk', async (t) => {
  const { time, slow, writer, open } = stage()
  const log = open()
  for (let count = 0; count < 40; count++) writer(1 / 16, 50, log)
  await time.run(3000)
  t.ok(slow.maxDirtyBytes < 20 * UNIT, `${slow.maxDirtyBytes / UNIT} units were unsynced`)
})

t.test('quiet partitions cause no call', async (t) => {
  const { time, slow, write, open } = stage()
  for (let count = 0; count < 50; count++) write(open(), 1 / 8)
  await time.run(10_000)
  t.equal(slow.calls, 0)
})

t.test('a roll syncs its segment only after the write-back has written most of it', async (t) => {
  const { time, slow, write, open } = stage()
  const [other, log] = [open(), open()]
  write(other, 40)
  write(log, 20)
  log.roll()
  await time.run(1300)
  t.equal(log.recoveryPoint, 1, 'it comes before other segments')
  t.ok(slow.maxSyncBytes < UNIT)
})

t.test('a failed write-back fails the log, and a sync beside it confirms nothing', async (t) => {
  const { time, slow, write, open, failed } = stage()
  const [alone, flushed] = [open(), open()]
  slow.error = new DiskError('EIO', 'bad disk')
  write(alone, 3)
  await time.run(1000)
  t.ok(failed.length === 1 && failed[0] === alone)
  slow.error = new DiskError('EIO', 'bad disk')
  write(flushed, 3 / 8)
  await time.run(5001)
  const refused = t.rejects(flushed.flush(), { code: 'EIO' })
  await time.run(1000)
  await refused
  t.equal(flushed.recoveryPoint, 0)
})

t.test('segments that go during their write-back leave the backlog, and fail nothing', async (t) => {
  const { time, slow, write, open, failed, writeBack } = stage()
  const logs = [open(), open(), open()] as const
  for (const log of logs) {
    write(log, 20)
    log.roll()
  }
  logs[0].abandon()
  logs[1].removeOldest(1)
  logs[2].truncateFullyAndStartAt(0)
  await time.run(500)
  t.same([writeBack.backlogBytes, failed.length], [0, 0])
  t.ok(slow.writtenBytes < 3 * UNIT)
})

t.test('the backlog counts against the budget of unwritten pages', async (t) => {
  const { write, open, environment, writeBack } = stage()
  write(open(), 1)
  t.ok(writeBack.backlogBytes > 0)
  t.equal(environment.memory.useOf('unwrittenPages'), writeBack.backlogBytes)
})
