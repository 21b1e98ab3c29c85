import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { removeAbandoned } from '../../../src/base/system/temporary-directory.ts'
import { startBrokerProcess } from '../../node/broker-process.ts'

t.test('only temporary directories of killed processes are removed', async (t) => {
  const tmp = t.testdir({
    'odradek-photos': { 'me.png': '', '.lock': '' },
    'odradek-file': '',
    other: { '.odradek-temporary': '' },
  })
  const [killed, running] = await Promise.all([
    startBrokerProcess({ env: { TMPDIR: tmp } }),
    startBrokerProcess({ env: { TMPDIR: tmp } }),
  ])
  t.equal(readdirSync(tmp).length, 5)
  await killed.program.kill()
  // A directory that another process has just created, without its marker yet.
  mkdirSync(join(tmp, 'odradek-new'))
  await removeAbandoned(tmp)
  const left = readdirSync(tmp).filter(
    (name) => !['odradek-new', 'odradek-photos', 'odradek-file', 'other'].includes(name),
  )
  t.equal(left.length, 1)
  t.ok(existsSync(join(tmp, left[0]!, 'meta.properties')), 'the directory in use is intact')
  running.program.signal('SIGTERM')
  t.equal((await running.program.exited).code, 0)
  t.same(readdirSync(tmp).sort(), ['odradek-file', 'odradek-new', 'odradek-photos', 'other'])
})
