import path from 'node:path'
import t from 'tap'
import { fileIn } from '../../src/base/file-in.ts'

t.test('fileIn returns the same path as path.join, even if the directory path is not normalized', async (t) => {
  for (const dir of ['.', '', '/', '/data', '/data/', 'a//b/../c', 'C:\\data', '.'])
    for (const name of ['meta.properties', '.lock']) t.equal(fileIn(dir, name), path.join(dir, name))
})
