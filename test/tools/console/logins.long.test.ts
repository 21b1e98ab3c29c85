import { join } from 'node:path'
import t, { type Test } from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { Program } from '../../node/broker-process.ts'
import { loggedIn, routesAt } from './routes.ts'

const sasl = { users: { admin: 'a' }, mechanisms: ['SCRAM-SHA-256'] } as const

async function addUsers({ consoleUrl }: { consoleUrl: string | undefined }): Promise<void> {
  for (const [name, password] of Object.entries({ gone: 'g', changed: 'old' }))
    await routesAt(consoleUrl, loggedIn('admin:a')).post('users', { name, password })
}

/** Starts `odradek console`, and returns its address and its token. */
async function consoleOf(t: Test, ...args: string[]): Promise<{ url: string; token: string | undefined }> {
  const program = new Program({ args: ['console', '--port', '0', ...args] })
  t.teardown(() => program.kill())
  await program.waitFor('it had an address', ({ stdout }) => stdout.endsWith('\n'))
  const [, url, token] = /^console: (http:[^#]*\d)(?:\/#\/\?token=(\w+))?\n$/.exec(program.stdout)!
  return { url: url!, token }
}

function commandConfig(t: Test, user: string, password: string): string[] {
  const jaas = `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`
  const client = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=${jaas}\n`
  return ['--command-config', join(t.testdir({ client }), 'client')]
}

for (const [name, start] of Object.entries({
  broker: () => startBroker({ console: true, sasl }),
  cluster: () => startCluster({ brokers: 3, console: true, sasl }),
}))
  t.test(`the console of a ${name} refuses the next request of a removed user, or with an old password`, async (t) => {
    await using nodes = await start()
    await addUsers(nodes)
    const as = (login: string) => routesAt(nodes.consoleUrl, loggedIn(login))
    for (const login of ['gone:g', 'changed:old']) for (const page of ['topics', 'users']) await as(login).get(page)
    await as('admin:a').ok('DELETE', 'users?name=gone')
    t.match(await as('gone:g').refusal('POST', 'users', { name: 'gone', password: 'back' }), /^401/)
    await as('admin:a').post('users', { name: 'changed', password: 'new' })
    for (const login of ['gone:g', 'changed:old'])
      for (const page of ['topics', 'users']) t.match(await as(login).refusal('GET', page), /^401/)
    t.match(await as('changed:new').get('users'), [
      { name: 'changed', isStored: true },
      { name: 'admin', isStored: false },
    ])
    t.match(await as('admin:a').refusal('DELETE', 'users?name=admin'), /^400 .*comes from --sasl/)
  })

t.test('odradek console refuses the next change of a removed user, and then its reads', async (t) => {
  await using broker = await startBroker({ console: true, sasl })
  await addUsers(broker)
  const { url, token } = await consoleOf(t, '-b', broker.bootstrapServers, '--login', 'SCRAM-SHA-256')
  t.equal(token, undefined, 'a console with a login needs no token')
  const [admin, gone] = [routesAt(url, loggedIn('admin:a')), routesAt(url, loggedIn('gone:g'))]
  await gone.post('topics', { name: 'before' })
  await admin.ok('DELETE', 'users?name=gone')
  t.match(await gone.refusal('POST', 'users', { name: 'gone', password: 'back' }), /^401/)
  t.match(await gone.refusal('GET', 'topics'), /^401/)
  await admin.ok('DELETE', 'topics/before')
})

t.test('a console that holds the login of a file demands the token that it has printed', async (t) => {
  await using broker = await startBroker({ console: true, sasl, topics: ['orders'] })
  await addUsers(broker)
  const { url, token } = await consoleOf(t, '-b', broker.bootstrapServers, ...commandConfig(t, 'gone', 'g'))
  t.match(token, /^[0-9a-f]{48}$/)
  for (const stranger of [routesAt(url), routesAt(url, { authorization: 'Bearer 0' })]) {
    t.match(await stranger.refusal('POST', 'topics/orders/search'), /^401 This console needs its token/)
    t.match(await stranger.refusal('DELETE', 'topics/orders'), /^401/)
    t.match(await stranger.refusal('GET', 'about'), /^401/)
  }
  const owner = routesAt(url, { authorization: `Bearer ${token}` })
  t.match(await owner.get('topics'), [{ name: 'orders' }])
  await owner.ok('DELETE', 'users?name=gone')
  t.match(
    await owner.refusal('DELETE', 'topics/orders'),
    /^503/,
    'the login of the file is checked before a change too',
  )
})

t.test('a client certificate is a credential too, but the certificate of a trusted CA is not', async (t) => {
  await using broker = await startBroker({ tls: true })
  const { ca, key, cert } = broker.tls!
  const trusting = `security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.certificates=${ca.replaceAll('\n', ' ')}\n`
  const own = `ssl.keystore.type=PEM\nssl.keystore.key=${key.replaceAll('\n', ' ')}\nssl.keystore.certificate.chain=${cert.replaceAll('\n', ' ')}\n`
  const folder = t.testdir({ trusting, presenting: trusting + own })
  const tokenWith = async (file: string) =>
    (await consoleOf(t, '-b', broker.bootstrapServers, '--command-config', join(folder, file))).token
  t.equal(await tokenWith('trusting'), undefined)
  t.ok(await tokenWith('presenting'))
})

t.test('the password of a registry is a credential too, and a console without any needs no token', async (t) => {
  await using broker = await startBroker({ schemaRegistry: true })
  const tokenWith = async (registry: string) =>
    (await consoleOf(t, '-b', broker.bootstrapServers, '--schema-registry', registry)).token
  t.equal(await tokenWith(broker.schemaRegistryUrl!), undefined)
  t.ok(await tokenWith(broker.schemaRegistryUrl!.replace('//', '//me:secret@')))
})

t.test('a browser whose login is refused gets a page, and a script gets JSON', async (t) => {
  await using broker = await startBroker({ console: true, sasl })
  const page = await fetch(broker.consoleUrl!, { headers: loggedIn('admin:wrong') })
  t.match([page.status, page.headers.get('www-authenticate')], [401, /^Basic/])
  t.match(await page.text(), /<h1>You are not logged in.*The user or the password is wrong.*Log in/)
  t.match(await routesAt(broker.consoleUrl).refusal('GET', 'topics'), /^401 this needs a user/)
})
