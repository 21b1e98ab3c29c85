import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { batch, LogWorld } from '../world.ts'

t.test('a scan does without the first batch of the next segment only if that file is damaged or gone', async (t) => {
  for (const code of ['EIO', 'ENOENT', 'EMFILE']) {
    const w = new LogWorld()
    w.append(batch())
    w.log.roll()
    w.append(batch())
    await w.log.flush()
    const [first, next] = w.log.segments
    next!.closeFile()
    const open = w.disk.open.bind(w.disk)
    w.disk.open = (path, options) => {
      if (path === next!.path) throw new DiskError(code, `cannot open ${path}`)
      return open(path, options)
    }
    const scan = w.log.repair.examine(first!)
    await (code === 'EMFILE' ? t.rejects(scan, { code }) : t.resolves(scan, code))
  }
})
