// Needs: bundles
import { once } from 'node:events'
import { get } from 'node:http'
import { get as getHttps } from 'node:https'
import { text } from 'node:stream/consumers'
import t from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import type { HttpRequest } from '../../../src/http/routes.ts'
import { Access } from '../../../src/tools/console/access.ts'
import type { About, TopicSummary } from '../../../src/tools/console/answers.ts'
import { scriptsLoadedByBroker } from '../../loaded-scripts.ts'
import { loggedIn, routesAt } from './routes.ts'

const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }

async function statusOf(url: string, headers: Record<string, string>): Promise<number> {
  const [response] = await once(get(url, { headers, agent: false }), 'response')
  return response.resume().statusCode
}

t.test(
  'a broker serves the console only if the console is enabled, and stopping the broker closes the console',
  async (t) => {
    await using plain = await startBroker()
    t.equal(plain.consoleUrl, undefined)
    await t.rejects(startBroker({ console: 'yes' as never }), /console must be true, or a port/)
    const broker = await startBroker({ console: true })
    t.match(broker.consoleUrl, /^http:\/\/127\.0\.0\.1:\d+$/)
    await t.rejects(
      startBroker({ console: Number(new URL(broker.consoleUrl!).port) }),
      /odradek.console.listener .*EADDRINUSE/,
    )
    const page = await fetch(broker.consoleUrl!)
    t.match(await page.text(), /<title>Odradek/)
    t.match(page.headers.get('content-security-policy'), /default-src 'self'.*frame-ancestors 'none'/)
    await broker.stop()
    await t.rejects(fetch(broker.consoleUrl!))
  },
)

t.test('a broker without a console loads no code of the console', async (t) => {
  const loaded = await scriptsLoadedByBroker()
  t.strictSame(loaded.match(/(?<=\/src\/tools\/)(console|findings)\/.*|.*\/node_modules\/preact\/.*/g), [
    'console/open.ts',
  ])
})

t.test(
  'the console refuses requests that come from another web site, and requests whose Host header names another host',
  async (t) => {
    await using broker = await startBroker({ console: true })
    for (const path of ['/', '/api/topics', '/api/controls/faults']) {
      const url = broker.consoleUrl + path
      t.equal(await statusOf(url, { origin: broker.consoleUrl! }), 200)
      t.equal(await statusOf(url, { origin: 'http://other.example' }), 403)
      t.equal(await statusOf(url, { 'sec-fetch-site': 'cross-site' }), 403)
      t.equal(await statusOf(url, { host: 'other.example' }), 403)
    }
  },
)

t.test('behind a proxy that rewrites Host, the page loads, and a refused change names the header', async (t) => {
  await using broker = await startBroker({ console: true, config: { 'odradek.console.password': 'a long secret' } })
  const origin = 'http://kafka.example:8080'
  const headers = { origin, authorization: `Basic ${btoa('me:a long secret')}` }
  const script = `${broker.consoleUrl}/page.js`
  t.equal(await statusOf(script, headers), 200)
  t.equal(await statusOf(script, { origin }), 401)
  t.equal(await statusOf(script, { ...headers, 'sec-fetch-site': 'cross-site' }), 403)
  const change = await fetch(`${broker.consoleUrl}/api/topics`, { method: 'POST', headers })
  t.match([change.status, await change.text()], [403, /a proxy must keep the Host header/])
})

t.test('a console that other machines can reach needs a login', async (t) => {
  const config = { 'odradek.console.listener': '0.0.0.0:0' }
  await t.rejects(startBroker({ config }), /so it needs a login. Set odradek.console.password/)
  await using broker = await startBroker({ console: true, config: { 'odradek.console.password': 'sésame' } })
  const url = `${broker.consoleUrl}/api/topics`
  t.equal(await statusOf(url, {}), 401)
  t.equal(await statusOf(url, loggedIn('me:sesame')), 401)
  t.equal(await statusOf(url, { ...loggedIn('me:sésame'), host: 'kafka.example' }), 200)
})

t.test('a console at an https address serves its page and its routes with TLS', async (t) => {
  const config = { 'odradek.console.listener': 'https://127.0.0.1:0', 'odradek.console.password': 'secret' }
  await using broker = await startBroker({ tls: true, topics: ['orders'], config })
  t.match(broker.consoleUrl, /^https:\/\/127\.0\.0\.1:\d+$/)
  const bodyOf = async (path: string, auth: string) => {
    const options = { ca: broker.tls!.ca, auth, headers: { origin: broker.consoleUrl! }, agent: false }
    return text((await once(getHttps(broker.consoleUrl + path, options), 'response'))[0])
  }
  t.match(await bodyOf('/', 'me:secret'), /<title>Odradek/)
  t.match(await bodyOf('/api/topics', 'me:secret'), '"name":"orders"')
  t.match(await bodyOf('/api/topics', 'me:wrong'), /password is wrong/)
  await t.rejects(startBroker({ config }), /Listener HTTPS: .*ssl\.keystore/)
})

t.test(
  "a broker refuses to start its web console without a password if visitors would gain the privileges of the broker's own TLS certificate",
  async (t) => {
    const refusal = /the broker's own certificate .* needs a login/
    await t.rejects(startBroker({ console: true, tls: { clientAuth: 'required' } }), refusal)
    await t.rejects(startBroker({ console: true, tls: true, config: AUTHORIZER }), refusal)
    await using open = await startBroker({ console: true, tls: true })
    t.same(await routesAt(open.consoleUrl).get('topics'), [])
    const config = { 'odradek.console.password': 'secret' }
    await using closed = await startBroker({ console: true, tls: { clientAuth: 'required' }, config })
    t.same(await routesAt(closed.consoleUrl, loggedIn('me:secret')).get('topics'), [])
  },
)

t.test(
  "if the web console is at its session limit and cannot check a user's permissions, the user is denied access to fault injection",
  async (t) => {
    await using broker = await startBroker({ sasl: { users: { admin: 'a' } } })
    const real = createSystem()
    let isSilent = false
    const connect: typeof real.network.connect = (...args) =>
      isSilent ? new Promise(() => {}) : real.network.connect(...args)
    const system = { ...real, network: { ...real.network, connect } }
    const servers = [{ host: '127.0.0.1', port: Number(broker.bootstrapServers.split(':').at(-1)) }]
    const access = new Access({ system, servers, security: {}, mechanisms: ['PLAIN'] }, { password: null })
    t.teardown(() => access.sessions.close())
    const request = { method: 'GET', headers: loggedIn('admin:a') } as HttpRequest
    t.ok(await access.mayControl(request))
    const client = await access.sessions.clientOf({ user: 'admin', password: 'a' })
    await Promise.all([new Promise<void>((resolve) => client.onClose(resolve)), client.close()])
    isSilent = true
    for (let at = 0; at < 200; at++) access.sessions.clientOf({ user: `user-${at}`, password: 'x' }).catch(() => {})
    await t.rejects(async () => access.guard(request), /too many logins/)
    await t.rejects(access.mayControl(request), /too many logins/)
  },
)

t.test(
  "a user whose ACL or password was revoked cannot use the test control API, even when no broker is running to check the user's rights",
  async (t) => {
    await using cluster = await startCluster({
      brokers: 1,
      console: true,
      sasl: { users: { admin: 'a', kept: 'k', revoked: 'r', changed: 'old' }, mechanisms: ['SCRAM-SHA-256'] },
      config: { ...AUTHORIZER, 'super.users': 'User:admin;User:ANONYMOUS' },
    })
    const as = (login: string) => routesAt(cluster.consoleUrl, loggedIn(login))
    const [admin, kept, revoked, changed] = [as('admin:a'), as('kept:k'), as('revoked:r'), as('changed:old')]
    const resource = { resourceType: 'CLUSTER', patternType: 'LITERAL', resourceName: 'kafka-cluster' }
    const aclOf = (user: string) => ({
      ...resource,
      principal: `User:${user}`,
      permission: 'ALLOW',
      operation: 'ALTER',
      host: '*',
    })
    for (const user of ['kept', 'revoked', 'changed']) await admin.post('acls', aclOf(user))
    for (const user of [revoked, changed, kept]) await user.until<About>('about', ({ hasControls }) => hasControls)
    await admin.post('users', { name: 'changed', password: 'new' })
    await admin.ok('DELETE', `acls?${new URLSearchParams(aclOf('revoked'))}`)
    await admin.until<unknown[]>('acls', ({ length }) => length === 2)
    await cluster.node(1).kill()
    for (const user of [revoked, changed]) t.match(await user.refusal('POST', 'controls/nodes/1/start'), /^(403|503)/)
    t.notOk(cluster.node(1).isRunning)
    await kept.post('controls/nodes/1/start')
    t.ok(cluster.node(1).isRunning, 'an operator whose rights have stayed the same can start a node')
  },
)

t.test('input that is too long is refused, and the console keeps serving', async (t) => {
  await using broker = await startBroker({ console: true, topics: ['a'] })
  const routes = routesAt(broker.consoleUrl)
  t.match(await routes.refusal('POST', 'topics', { name: 'x'.repeat(40_000) }), /^400/)
  t.match(await routes.refusal('POST', 'topics/a/download', { places: '0:0,'.repeat(300_000) }), /^413/)
  t.match(await routes.get('topics'), [{ name: 'a' }])
})

t.test(
  'a console without a login does not offer the test control API if that API is protected by a token',
  async (t) => {
    await using broker = await startBroker({
      console: true,
      controls: 0,
      config: { 'odradek.controls.token': 'secret' },
    })
    t.match(await routesAt(broker.consoleUrl).refusal('POST', 'controls/reset'), /^404/)
  },
)

t.test("with SASL and TLS each user logs in to the console, and is subject to the user's own ACLs", async (t) => {
  await using broker = await startBroker({
    console: true,
    tls: true,
    sasl: { users: { admin: 'a', reader: 'r' } },
    topics: ['open', 'secret'],
    config: { ...AUTHORIZER, 'super.users': 'User:admin' },
  })
  await broker.produce('secret', ['hidden'])
  const as = (login: string) => routesAt(broker.consoleUrl, loggedIn(login))
  const [admin, reader] = [as('admin:a'), as('reader:r')]
  t.match(await as('admin:r').refusal('GET', 'topics'), /^401/)
  const acl = {
    principal: 'User:reader',
    permission: 'ALLOW',
    resourceType: 'TOPIC',
    patternType: 'LITERAL',
    host: '*',
  }
  await admin.post('acls', { ...acl, operation: 'READ', resourceName: 'open' })
  await reader.until<TopicSummary[]>('topics', (topics) => topics.length > 0)
  t.match(await reader.get('topics'), { length: 1, 0: { name: 'open', records: 0, bytes: null } })
  t.match(await reader.get<About>('about'), { user: 'reader', hasControls: false })
  t.match(await reader.get('cluster'), { quorum: null, nodes: [{ isLive: true }] })
  t.match(await reader.refusal('POST', 'topics/secret/search'), /^403/)
  t.match(await reader.refusal('POST', 'topics/open/records', { record: { value: 'x' } }), /^403/)
  t.match(await reader.refusal('GET', 'acls'), /^403/)
  t.match(await reader.refusal('POST', 'controls/reset'), /^403 The controls need ALTER/)
  await admin.post('acls', { ...acl, operation: 'DESCRIBE', resourceName: 'secret' })
  await reader.until<TopicSummary[]>('topics', (topics) => topics.length > 1)
  t.match(await reader.refusal('POST', 'topics/secret/search'), /^403/, 'DESCRIBE does not allow reading')
  t.match(await admin.get<About>('about'), { hasControls: true })
  await admin.ok('DELETE', `acls?${new URLSearchParams({ ...acl, operation: 'READ', resourceName: 'open' })}`)
  t.match(await admin.until<unknown[]>('acls', ({ length }) => length === 1), [{ ...acl, resourceName: 'secret' }])
})

t.test('a read-only console refuses every route that changes something', async (t) => {
  await using broker = await startBroker({
    console: true,
    topics: ['a'],
    config: { 'odradek.console.read.only': true },
  })
  const { paths } = (await (await fetch(`${broker.consoleUrl}/openapi.json`)).json()) as {
    paths: Record<string, object>
  }
  const allowed: string[] = []
  for (const [path, methods] of Object.entries(paths)) {
    for (const method of Object.keys(methods).filter((name) => name !== 'get')) {
      const route = path.replace('/api/', '').replace('{topic}', 'a').replace('{id}', '1')
      const answer = await routesAt(broker.consoleUrl).refusal(method.toUpperCase(), route)
      if (answer !== '403 This console is read-only.') allowed.push(route)
    }
  }
  t.ok(Object.keys(paths).length > 30)
  t.same(
    allowed,
    ['search', 'matches', 'latest', 'placement', 'replay-placements', 'download'].map((name) => `topics/a/${name}`),
  )
})

for (const mechanisms of [
  ['PLAIN', 'SCRAM-SHA-256'],
  ['SCRAM-SHA-256', 'PLAIN'],
] as const)
  t.test(`a right password causes no failed login on a listener with ${mechanisms.join(' and ')}`, async (t) => {
    const written = t.capture(process.stderr, 'write', () => true)
    await using broker = await startBroker({
      console: true,
      logLevel: 'warn',
      sasl: { users: { admin: 'a', plain: 'p' }, mechanisms },
    })
    const as = (login: string) => routesAt(broker.consoleUrl, loggedIn(login))
    await as('admin:a').post('users', { name: 'scram', password: 's' })
    for (const login of ['scram:s', 'plain:p']) for (const page of ['about', 'topics']) await as(login).get(page)
    t.same(written(), [])
    t.match(await as('scram:wrong').refusal('GET', 'topics'), /^401/)
    t.not(written().length, 0, 'a wrong one does')
  })
