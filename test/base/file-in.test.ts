import path from 'node:path'
import t from 'tap'
import { fileIn } from '../../src/base/file-in.ts'

t.test('the path of a file is the same as with path.join, also if the directory is not normalized', async (t) => {
  for (const dir of ['.', '', '/', '/data', '/data/', 'a//b/../c', 'C:\\data', '.'])
    for (const name of ['meta.properties', '.lock']) t.equal(fileIn(dir, name), path.join(dir, name))
})
