// Needs the page in dist/program.
import { once } from 'node:events'
import { get } from 'node:http'
import t from 'tap'
import type { About, TopicSummary } from '../../src/console/answers.ts'
import { startBroker } from '../../src/library/start-broker.ts'
import { loggedIn, routesAt } from './routes.ts'

async function statusOf(url: string, headers: Record<string, string>): Promise<number> {
  const [response] = await once(get(url, { headers, agent: false }), 'response')
  return response.resume().statusCode
}

t.test('a broker has no console unless it is asked for, and ends its console with its stop', async (t) => {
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
})

t.test('other sites and foreign host names are refused', async (t) => {
  await using broker = await startBroker({ console: true })
  for (const path of ['/', '/api/topics', '/api/controls/faults']) {
    const url = broker.consoleUrl + path
    t.equal(await statusOf(url, { origin: broker.consoleUrl! }), 200)
    t.equal(await statusOf(url, { origin: 'http://other.example' }), 403)
    t.equal(await statusOf(url, { 'sec-fetch-site': 'cross-site' }), 403)
    t.equal(await statusOf(url, { host: 'other.example' }), 403)
  }
})

t.test('a console that others reach needs a login', async (t) => {
  const config = { 'odradek.console.listener': '0.0.0.0:0' }
  await t.rejects(startBroker({ config }), /so it needs a login. Set odradek.console.password/)
  await using broker = await startBroker({ console: true, config: { 'odradek.console.password': 'sésame' } })
  const url = `${broker.consoleUrl}/api/topics`
  t.equal(await statusOf(url, {}), 401)
  t.equal(await statusOf(url, loggedIn('me:sesame')), 401)
  t.equal(await statusOf(url, { ...loggedIn('me:sésame'), host: 'kafka.example' }), 200)
})

t.test('a console without a login has no controls that a token protects', async (t) => {
  await using broker = await startBroker({ console: true, controls: 0, config: { 'odradek.controls.token': 'secret' } })
  t.match(await routesAt(broker.consoleUrl).refusal('POST', 'controls/reset'), /^404/)
})

t.test('with SASL and TLS each user logs in, and its ACLs hold', async (t) => {
  await using broker = await startBroker({
    console: true,
    tls: true,
    sasl: { users: { admin: 'a', reader: 'r' } },
    topics: ['open', 'secret'],
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    },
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
  t.same(allowed, ['topics/a/search', 'topics/a/download'])
})
