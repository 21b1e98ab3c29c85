import t from 'tap'
import { SalvagingFile } from '../../../src/log/files/bad-blocks.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'

t.test('a bad block is read again once it has been written', async (t) => {
  const disk = new MemoryDisk()
  const file = new SalvagingFile(disk.open('/file', { create: true }))
  const into = Buffer.alloc(3)
  file.write(0, [Buffer.from('old')])
  disk.failReads('/file', { start: 0, end: 1 })
  file.read(0, into)
  t.not(String(into), 'old')
  file.write(0, [Buffer.from('new')])
  file.read(0, into)
  t.equal(String(into), 'new')
})
