import fs from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { canWriteRanges, writeRange } from '../../../src/base/system/write-range.ts'
import { temporaryDir } from '../../temporary-dir.ts'

const file = join(temporaryDir({ segment: 'records' }), 'segment')
const skip = !canWriteRanges(file) && 'needs sync_file_range'

t.test('a part of a file is written to the disk, and a failure has its code', { skip }, async (t) => {
  const fd = fs.openSync(file, 'r+')
  t.ok(await writeRange(fd, 2, 3))
  fs.closeSync(fd)
  await t.rejects(writeRange(-1, 0, 1), { code: 'EBADF' })
  t.notOk(canWriteRanges('/proc/self/status'), 'other file systems are synced whole')
})
