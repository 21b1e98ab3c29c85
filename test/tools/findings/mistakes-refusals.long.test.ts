import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import t, { type Test } from 'tap'
import type { TestControls } from '../../../src/tools/controls/controls.ts'
import { STANDARD_AUTHORIZER } from '../../api/authorization.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { start } from '../controls/setup.ts'
import { impatient, KEEP_SESSIONS, kindsOf, onlyFinding, producerOf, send } from './setup.ts'

/**
 * Runs `attempt` five times, expecting it to fail each time. Then advances the clock by 15 minutes, and returns the one
 * problem that the broker's health checks report.
 */
async function afterFailures(t: Test, broker: TestControls, attempt: () => Promise<unknown>) {
  for (let times = 0; times < 5; times++) await t.rejects(attempt())
  await broker.clock.advance('15m', KEEP_SESSIONS)
  const finding = await onlyFinding(t, broker)
  t.match(finding, { kind: 'client-refused', severity: 'error' })
  return finding
}

t.test(
  'repeated logins with a wrong password show up in the health checks and in timeout errors of waitForMessages(), until the client uses the right password',
  async (t) => {
    const config = { 'connection.failed.authentication.delay.ms': 0 }
    const { broker } = await start(t, { orders: {} }, { sasl: { users: { alice: 'secret' } }, config })
    const login = (password: string) =>
      producerOf(t, impatient(broker, { sasl: { mechanism: 'scram-sha-256', username: 'alice', password } }))
    t.match(await afterFailures(t, broker, () => login('wrong')), {
      summary: /^Client shop keeps failing to log in at listener \w+: SASL_AUTHENTICATION_FAILED\.$/,
      evidence: [
        /refused 5 connections/,
        /invalid credentials with SASL mechanism SCRAM-SHA-256 \(claimed user: "\w+"\)\.$/,
      ],
    })
    const [message, briefly] = [/the login of client shop was refused \(Authentication failed/, { timeoutMs: 1 }]
    await t.rejects(broker.waitForMessages('orders', 1, briefly), { message })
    await t.rejects(broker.waitForGroup('billing', briefly), { message })
    await t.rejects(broker.waitForNoLag('billing', briefly), { message })
    await send(await login('secret'), 'orders')
    t.same(await kindsOf(broker), [])
    await t.rejects(broker.waitForMessages('orders', 2, briefly), { message: /of 2 records after 1 ms$/m })
  },
)

t.test(
  'a client that sends plain text to a TLS port is reported, and the report identifies the client by its host',
  async (t) => {
    const { broker } = await start(t, { orders: {} }, { tls: true })
    const finding = await afterFailures(t, broker, () => producerOf(t, impatient(broker)))
    t.match(finding, { summary: /^A client on \S+ keeps failing .*TLS_HANDSHAKE_FAILED/, advice: /uses TLS/ })
  },
)

for (const ending of ['destroy', 'resetAndDestroy', 'alert'] as const)
  t.test(`a client that ends its TLS handshakes with ${ending} is reported only for an alert`, async (t) => {
    const { broker } = await start(t, { orders: {} }, { tls: true })
    const hello = await new Promise<Buffer>((write) => connectTls({ socket: new Duplex({ read() {}, write }) }))
    const unknownCa = Buffer.of(0x15, 3, 3, 0, 2, 2, 48)
    for (let times = 0; times < 6; times++) {
      const socket = connect(broker.port, '127.0.0.1').on('error', () => {})
      socket.write(hello)
      await once(socket, 'data')
      if (ending === 'alert') socket.write(unknownCa)
      else socket[ending]()
      await new Promise((resolve) => socket.on('close', resolve))
    }
    await broker.clock.advance('15m', KEEP_SESSIONS)
    t.same(await kindsOf(broker), ending === 'alert' ? ['client-refused'] : [])
  })

for (const tls of [false, true])
  for (const [version, header] of ['PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n', '\r\n\r\n\0\r\nQUIT\n \0\0\0'].entries())
    t.test(`PROXY headers of version ${version + 1} ${tls ? 'with' : 'without'} TLS give one finding`, async (t) => {
      const { broker } = await start(t, { orders: {} }, { tls })
      // The broker shares this event loop, so it accepts these health checks only after their reset.
      const check = `{ const s = net.connect(${broker.port}, '127.0.0.1'); s.write(${JSON.stringify(header)}, () => s.resetAndDestroy()) }`
      execFileSync(process.execPath, ['-e', check.repeat(5)])
      const finding = await afterFailures(t, broker, async () => {
        await once(connect(broker.port, '127.0.0.1').end(header).resume(), 'close')
        throw new Error('closed')
      })
      t.match(finding, { summary: /^A client on 127\.0\.0\.1 /, advice: /^Turn the PROXY protocol off/ })
    })

t.test('a client that uses TLS at a port without TLS is reported', async (t) => {
  const { broker } = await start(t)
  const finding = await afterFailures(t, broker, () => producerOf(t, impatient(broker, { ssl: true })))
  t.match(finding, { summary: /CONNECTION_CLOSED/, advice: /security.protocol match the listener/ })
})

t.test(
  'the health checks report a producer that the ACLs deny, and name its principal, until an ACL allows the producer to write',
  async (t) => {
    const config = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true }
    const { broker } = await start(t, { orders: {} }, { config })
    const allow = (user: string) =>
      runCommand([
        'acls',
        'add',
        '-b',
        broker.bootstrapServers,
        '--allow-principal',
        user,
        '--operation',
        'All',
        '--topic',
        'orders',
      ])
    await allow('User:other')
    const producer = await producerOf(t, impatient(broker))
    t.match(await afterFailures(t, broker, () => send(producer, 'orders')), {
      summary: 'Client shop keeps getting TOPIC_AUTHORIZATION_FAILED for topic orders.',
      evidence: [/refused/, 'User:ANONYMOUS is denied Describe on topic orders.'],
      advice: /without a login.* odradek acls add --allow-principal User:ANONYMOUS --operation Describe --topic orders/,
    })
    await allow('User:ANONYMOUS')
    await send(producer, 'orders')
    t.same(await kindsOf(broker), [])
  },
)

t.test(
  'the health checks report a producer that keeps sending oversized records to one topic, even if its writes to another topic succeed in between',
  async (t) => {
    const { broker } = await start(t, { orders: {}, users: {} })
    const producer = await producerOf(t, impatient(broker))
    const finding = await afterFailures(t, broker, async () => {
      await send(producer, 'users')
      await send(producer, 'orders', { value: Buffer.alloc(1_200_000) })
    })
    t.match(finding, { summary: /MESSAGE_TOO_LARGE for topic orders/, advice: /max.message.bytes/ })
  },
)

t.test(
  'the health checks report a producer that keeps sending records without a key to a compacted topic',
  async (t) => {
    const { broker } = await start(t, { prices: { config: { 'cleanup.policy': 'compact' } } })
    const producer = await producerOf(t, impatient(broker))
    const finding = await afterFailures(t, broker, () => send(producer, 'prices'))
    t.match(finding, {
      topic: 'prices',
      evidence: [/refused 5 Produce requests/, /key/],
      advice: /compacted topic.* needs a key/,
    })
  },
)

t.test(
  'the health checks report producers that share a transactional id and keep fencing each other, even though some of their writes succeed',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    const begin = async () => (await producerOf(t, kafka, { transactionalId: 'checkout' })).transaction()
    let older = await begin()
    const finding = await afterFailures(t, broker, async () => {
      const fenced = older
      older = await begin()
      await send(older, 'orders')
      await send(fenced, 'orders')
    })
    t.match(finding, { transactionalId: 'checkout', advice: /its own transactional.id/ })
  },
)
