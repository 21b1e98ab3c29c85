import fs from 'node:fs'
import { resolve } from 'node:path'
import t from 'tap'
import { defaultsOf } from '../../../../src/base/config.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { createSystemDisk } from '../../../../src/base/system/disk.ts'
import { defaultReserveBytes, Volume } from '../../../../src/log/shared/space/volume.ts'
import { fits, preallocatedBytes, Volumes } from '../../../../src/log/shared/space/volumes.ts'
import { topicConfig } from '../../../../src/log/topic-config.ts'
import { createMemorySystem } from '../../../../src/testing/memory-system.ts'

const MIB = 1 << 20
const DIR = resolve('/data')

function volumeOf(reserveBytes: number, isKept = true) {
  const system = createMemorySystem(1)
  const { disk } = system
  disk.makeDir(DIR)
  disk.capacityBytes = MIB
  const config = { 'odradek.disk.reserve.bytes': reserveBytes }
  const volume = new Volume(DIR, { system, config, logger: silentLogger, isKept })
  volume.check()
  volume.refill()
  const leave = (bytes: number) => {
    disk.capacityBytes = disk.usedBytes + bytes
    volume.check()
  }
  return { disk, volume, leave }
}

t.test('the reserve suits small and large volumes', async (t) => {
  const reserves = [8, 24, 1000, 4_000_000].map((size) => defaultReserveBytes(size * MIB, true) / MIB)
  t.strictSame(reserves, [1, 3, 50, 256])
  t.equal(defaultReserveBytes(4_000_000 * MIB, false), 3 * MIB, 'a test broker')
  t.strictSame(volumeOf(80_000, false).disk.paths(), [], 'which writes no reserve file')
})

t.test('a filling disk stops producers, then followers, then coordinators', async (t) => {
  const { volume, leave } = volumeOf(80_000)
  const admitted = (freeBytes: number, bytes = 10) => {
    leave(freeBytes)
    return (['producer', 'replica', 'internal'] as const).filter((writer) => volume.admits(writer, bytes)).join()
  }
  t.equal(admitted(81_000), 'producer,replica,internal')
  t.equal(admitted(79_000), 'replica,internal')
  t.equal(admitted(0), 'internal')
  t.equal(admitted(0, 21_000), '', 'half of the reserve file is left to the quorum')
  t.equal(admitted(81_000), 'replica,internal', 'a few freed blocks do not resume writes')
  t.equal(admitted(91_000), 'producer,replica,internal')
})

t.test('appends of one turn count although they are not written yet', async (t) => {
  const { volume, leave } = volumeOf(80_000)
  leave(240_000)
  t.equal(Array.from({ length: 1000 }).filter(() => volume.admits('producer', 1000)).length, 200)
})

t.test('a reserve of 0 refuses nothing', async (t) => {
  const { volume, disk } = volumeOf(0)
  t.ok(volume.admits('producer', 10 * MIB))
  t.strictSame(disk.paths(), [])
})

t.test('a write that meets a full disk gets room from the reserve file, unless it is a compaction', async (t) => {
  const { disk, volume, leave } = volumeOf(80_000)
  const guarded = new Volumes([volume]).guard(disk)
  const bytes = Buffer.alloc(30_000, 'abc')
  const write = (name: string) => guarded.open(resolve(DIR, name), { create: true }).write(0, [bytes])
  leave(40_000)
  t.throws(() => write('0.log.cleaned'), { code: 'ENOSPC' })
  leave(100)
  write('0.log')
  t.ok(disk.readFile(resolve(DIR, '0.log')).equals(bytes))
  t.throws(() => write('1.log'), { code: 'ENOSPC' }, 'the reserve file is used up')
})

t.test('a copy is tried on a volume that reports no size', async (t) => {
  const { disk, volume } = volumeOf(80_000)
  disk.space = () => ({ totalBytes: 0, usableBytes: 0 })
  t.ok(fits({ disk, volumes: new Volumes([volume]) }, DIR, 'replica', MIB))
  t.ok(fits({ disk, volumes: new Volumes() }, DIR, 'replica', MIB))
})

t.test('a segment is preallocated only if the volume has room for it', async (t) => {
  const { disk, volume } = volumeOf(80_000)
  const config = { ...defaultsOf(topicConfig), preallocate: true }
  const bytesOf = (size: number) =>
    preallocatedBytes({ disk, volumes: new Volumes([volume]) }, DIR, { ...config, 'segment.bytes': size })
  t.strictSame([bytesOf(MIB / 2), bytesOf(MIB)], [MIB / 2, 0])
})

t.test('a data directory that is gone is not created as the parent of a log', async (t) => {
  const { disk, volume } = volumeOf(0)
  disk.removeTree(DIR)
  t.throws(() => new Volumes([volume]).guard(disk).makeDir(resolve(DIR, 'orders-0')), { code: 'ENOENT' })
  t.notOk(disk.exists(DIR))
})

t.test('the size of a volume is counted in fragments, where they are smaller than its blocks', async (t) => {
  const stats = { bsize: MIB, frsize: 4096, blocks: 1000, bavail: 10 }
  t.capture(fs, 'statfsSync', () => stats)
  t.strictSame(createSystemDisk().space(DIR), { totalBytes: 4_096_000, usableBytes: 40_960 })
})

t.test('a volume that cannot be measured refuses nothing', async (t) => {
  const { disk, volume, leave } = volumeOf(80_000)
  leave(0)
  t.notOk(volume.admits('producer', 10))
  disk.space = () => {
    throw new DiskError('EIO', 'broken')
  }
  volume.check()
  t.ok(volume.admits('producer', 10))
})

t.test('a file outside the data directories gets no room from the reserve file', async (t) => {
  const { disk, volume, leave } = volumeOf(80_000)
  const guarded = new Volumes([volume]).guard(disk)
  leave(0)
  t.throws(() => guarded.open(`${DIR}-other`, { create: true }).write(0, [Buffer.alloc(10)]), { code: 'ENOSPC' })
})

t.test('a guarded disk reports the traffic of its device', async (t) => {
  const { disk, volume } = volumeOf(0)
  disk.trafficOf = () => () => 7
  t.equal(new Volumes([volume]).guard(disk).trafficOf(DIR)?.(), 7)
})
