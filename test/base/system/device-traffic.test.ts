import fs from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { deviceTraffic, mountSourceOf } from '../../../src/base/system/device-traffic.ts'
import { temporaryDir } from '../../temporary-dir.ts'

const dir = temporaryDir({})
const traffic = deviceTraffic(dir)

t.test("a synced write shows in the traffic of the directory's device", { skip: !traffic }, async (t) => {
  const before = traffic!()
  const fd = fs.openSync(join(dir, 'file'), 'w')
  fs.writeSync(fd, Buffer.alloc(64 * 1024, 'x'))
  fs.fsyncSync(fd)
  fs.closeSync(fd)
  t.ok(traffic!() > before)
})

t.test('a file system without a device has no traffic', async (t) => {
  t.equal(deviceTraffic('/proc/self'), undefined)
})

t.test('the nearest mount above a directory is its source', async (t) => {
  const mounts = `28 1 254:0 / / rw - ext4 /dev/vda rw
30 28 0:40 / /my\\040data rw shared:1 - btrfs /dev/sdb rw
31 28 0:41 / /my rw - btrfs /dev/sdc rw`
  const sources = ['/my data', '/my data/a', '/my/a', '/mystery'].map((path) => mountSourceOf(path, mounts))
  t.same(sources, ['/dev/sdb', '/dev/sdb', '/dev/sdc', '/dev/vda'])
})
