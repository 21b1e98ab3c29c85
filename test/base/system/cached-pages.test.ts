import { join } from 'node:path'
import t from 'tap'
import { createSystemDisk } from '../../../src/base/system/disk.ts'
import { hasLibc } from '../../../src/base/system/libc.ts'

const MIB = 1 << 20

t.test(
  'bytes that were just written are reported as being in the page cache, and bytes that were never written or read are not',
  async (t) => {
    const file = createSystemDisk().open(join(t.testdir(), 'file'), { create: true })
    file.write(0, [Buffer.alloc(4 * MIB, 1)])
    file.truncate(16 * MIB)
    t.equal(file.isCached!(12_345, MIB), hasLibc())
    t.equal(file.isCached!(3 * MIB, MIB), hasLibc())
    t.equal(file.isCached!(3 * MIB + 1, MIB), false, 'the last byte is in a page that is not cached')
    t.equal(file.isCached!(12 * MIB, 1), false)
    file.close()
    t.equal(file.isCached!(0, 1), false, 'a closed file is not checked')
  },
)
