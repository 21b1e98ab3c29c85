import { join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { logIn, withPassword } from '../../security/logins.ts'
import { saslCluster } from '../../security/sasl-cluster.ts'
import { runCommand } from './command.ts'

t.test(
  'a user can log in after `odradek users set` has created the account, but not after `odradek users remove` has deleted it',
  async (t) => {
    const broker = await startBroker({ config: saslCluster('PLAIN,SCRAM-SHA-512', 'admin') })
    t.teardown(() => broker.stop())
    const admin = { 'security.protocol': 'SASL_PLAINTEXT', ...withPassword('PLAIN', 'admin', 'admin-secret') }
    const file = join(
      t.testdir({
        admin: Object.entries(admin)
          .map((pair) => pair.join('='))
          .join('\n'),
      }),
      'admin',
    )
    const users = (line: string, input = '') =>
      runCommand(['users', ...line.split(' '), '-b', broker.bootstrapServers, '--command-config', file], input)
    const login = () => logIn(t, broker.port, withPassword('SCRAM-SHA-512', 'alice', '007'))
    t.equal((await users('set alice --password 007')).stdout, 'The password of alice is set.\n')
    await t.resolves(login())
    t.match((await users('list')).stdout, /\nalice +SCRAM-SHA-256 +4096\nalice +SCRAM-SHA-512 +4096\n$/)
    for (const [input, password, stderr] of [
      ['007\r\n', '007', /^$/],
      ['007 \n', '007 ', /ends with white space/],
      ['007\r', '007\r', /contains a carriage return/],
    ] as const) {
      t.match(await users('set bob', input), { code: 0, stderr })
      await t.resolves(logIn(t, broker.port, withPassword('SCRAM-SHA-512', 'bob', password)))
      await users('remove bob')
    }
    await users('remove alice')
    await t.rejects(login(), /invalid credentials/)
    t.match(await users('remove alice'), { code: 1, stderr: /User alice does not exist/ })
  },
)
