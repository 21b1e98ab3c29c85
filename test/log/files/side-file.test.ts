import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { SideFile } from '../../../src/log/files/side-file.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'

t.test('a full disk in an overtaken save leaves the newer file, and any other error is thrown', async (t) => {
  for (const [code, thrown] of [
    ['ENOSPC', undefined],
    ['EIO', 'EIO'],
  ] as const) {
    const disk = new MemoryDisk()
    disk.makeDir('/data')
    const kind = { name: 'side', encode: String, decode: String, ifDamaged: '', onFullDisk: 'remove' } as const
    const file = new SideFile<string>({ disk, dir: '/data', isClosed: false }, kind)
    disk.hook = ({ kind }) => (kind === 'sync' ? new DiskError(code, code) : undefined)
    const saving = file.save('older').then(
      () => undefined,
      (error: DiskError) => error.code,
    )
    disk.hook = undefined
    file.saveNow('newer')
    t.strictSame([await saving, String(disk.readFile('/data/side'))], [thrown, 'newer'])
  }
})
