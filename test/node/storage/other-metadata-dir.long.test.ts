import { join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { runCommand } from '../../entry/cli/command.ts'

t.test('a new first log directory is named when it is formatted, and by the start that it prevents', async (t) => {
  const home = t.testdir()
  const [old, added] = [join(home, 'old'), join(home, 'added')]
  const start = (dirs: string, more = {}) =>
    startBroker({ topics: { t: {} }, config: { 'odradek.profile': 'production', 'log.dirs': dirs, ...more } })
  const first = await start(old)
  await first.produce('t', [{ value: 'kept' }])
  await first.stop()
  const format = (dirs: string) =>
    runCommand(['storage', 'format', `--cluster-id=${first.clusterId}`, '-d', dirs, '-N', '-g'])
  const advice = /the metadata log lies in .*old, but .* metadata\.log\.dir=.*old keeps it in use/
  t.match(await format(`${added},${old}`), { code: 0, stderr: advice })
  t.equal((await format(`${old},${added}`)).stderr, '')
  await t.rejects(start(`${added},${old}`), advice)
  const second = await start(`${added},${old}`, { 'metadata.log.dir': old })
  t.match(await second.messages('t'), [{ value: 'kept' }])
  await second.stop()
})
