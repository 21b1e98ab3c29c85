import t from 'tap'
import { registryClient } from '../../src/entry/cli/registry-options.ts'
import { RecordCodec } from '../../src/registry/records/codec.ts'
import { startRegistry } from './setup.ts'

const clientOf = (schemaRegistry: string) => registryClient({ schemaRegistry, schemaRegistryCa: undefined })

t.test(
  'a registry URL whose password has an unescaped character is refused, and the error does not show the password',
  async (t) => {
    for (const password of ['sec%ret', 'sec/ret', '12/ret', '12#ret', '12?ret'])
      t.throws(() => clientOf(`http://user:${password}@localhost:8081`), /^(?!.*ret@).*write %25 for %/)
  },
)

t.test('errors of the registry client name their cause', async (t) => {
  const schemas = { count: { schema: '{"type":"integer","maximum":5}' } }
  const { url } = await startRegistry(t, {
    schemaRegistry: { schemas },
    config: { 'odradek.schema.registry.users': 'user:a/b' },
  })
  const withLogin = (login: string) => clientOf(url.replace('//', `//${login}@`))
  await t.rejects(clientOf(url).get('/subjects'), /needs a login/)
  await t.rejects(withLogin('user:wrong').get('/subjects'), /refuses the user or the password/)
  const codec = new RecordCodec(withLogin('user:a%2Fb'))
  await t.rejects(codec.encode('count', '7'), /expected at most 5, got 7/)
  await t.rejects(codec.encode('count', 'seven'), /expected integer, got "seven"/)
})
