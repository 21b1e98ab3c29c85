import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, rmSync } from 'node:fs'
import https from 'node:https'
import net from 'node:net'
import { buffer } from 'node:stream/consumers'
import tls from 'node:tls'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Logger, silentLogger } from '../../src/base/logger.ts'
import type { Handshake } from '../../src/base/network.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { Connector } from '../../src/net/connector.ts'
import { resolveConfig } from '../../src/node/config/config.ts'
import { setUp } from '../../src/node/config/options.ts'
import { clientSecurity } from '../../src/node/connectors.ts'
import { Node } from '../../src/node/node.ts'
import { clientTls, NodeTls } from '../../src/node/tls.ts'
import type { KeyAndCertificate } from '../../src/security/tls/local-ca.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { runCommand } from '../entry/cli/command.ts'
import { testCa, unusualCertificate } from '../security/tls/certificates.ts'

type Texts = Record<string, string>
const system = createSystem()

const keyStoreOf = ({ key, cert }: KeyAndCertificate) => ({
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.key': key,
  'ssl.keystore.certificate.chain': cert,
})

async function secureNode(t: Test, config: Texts = {}) {
  const dir = t.testdir()
  const ca = testCa(dir)
  const lines: string[] = []
  let onLine = () => {}
  const log = (message: string, fields = {}) => {
    lines.push(`${message} ${JSON.stringify(fields)}`)
    onLine()
  }
  const logger: Logger = { ...silentLogger, warn: log, info: log, child: () => logger }
  const flags = {
    listeners: 'SSL://127.0.0.1:0',
    'ssl.keystore.location': ca.keyStore('node.pem'),
    'ssl.truststore.location': ca.trustStore,
    ...config,
  }
  const setup = setUp({ flags, dataDir: `${dir}/data` })
  const address = { host: '', port: 0 }
  const start = async () => {
    const node = new Node(system, setup, logger, (error) => t.error(error))
    await node.start()
    Object.assign(address, node.listeners[0]!.advertised)
    return node
  }
  const node = await start()
  const connect = async (properties: Texts = {}) => {
    const all = { 'security.protocol': 'SSL', 'ssl.truststore.location': ca.trustStore, ...properties }
    return new Connector(system, await clientSecurity(system, all)).connect(address, { clientId: 'test' })
  }
  /** Waits for a log line that matches, and returns it. That line and all earlier lines are then discarded. */
  const logged = (pattern: RegExp) =>
    new Promise<string>((resolve) => {
      onLine = () => {
        const at = lines.findIndex((line) => pattern.test(line))
        if (at < 0) return
        onLine = () => {}
        resolve(lines.splice(0, at + 1)[at]!)
      }
      onLine()
    })
  const shown = async (options: tls.ConnectionOptions = {}) => {
    const socket = tls.connect({ ...address, ca: ca.cert, ...options })
    await once(socket, 'secureConnect')
    const seen = { serial: socket.getPeerX509Certificate()!.serialNumber, cipher: socket.getCipher().standardName }
    socket.destroy()
    return seen
  }
  return { node, setup, start, ca, dir, address, connect, logged, shown }
}

const serialIn = (path: string) => new X509Certificate(readFileSync(path)).serialNumber

t.test(
  'with ssl.client.auth=required a client without a valid certificate is refused, and the broker logs the reason and the address of the client',
  async (t) => {
    const { node, ca, dir, address, connect, logged } = await secureNode(t, { 'ssl.client.auth': 'required' })
    const stranger = testCa(dir, 'stranger')
    const refused: [Texts, RegExp, RegExp][] = [
      [{}, /certificate required/, /peer did not return a certificate/],
      [{ 'ssl.protocol': 'TLSv1.2' }, /handshake failure/, /peer did not return a certificate/],
      [keyStoreOf(ca.issue({ name: 'old', isExpired: true })), /./, /CN=old is refused: certificate has expired/],
      [keyStoreOf(stranger.issue({ name: 'eve' })), /./, /CN=eve is refused/],
      [{ 'ssl.truststore.location': stranger.trustStore }, /its certificate is refused/, /handshake failed/],
      [{ 'security.protocol': 'PLAINTEXT' }, /uses TLS; connect with|closed/, /the client does not use TLS/],
    ]
    for (const [properties, message, line] of refused) {
      await t.rejects(connect(properties), { message })
      t.match(await logged(line), /"remote":"127.0.0.1:\d+","listener":"SSL"/)
    }
    const plain = net.connect(address.port, address.host)
    plain.write(Buffer.alloc(20))
    if (process.platform === 'win32') plain.destroy()
    else t.equal((await buffer(plain)).toString('hex'), '15030300020250', 'the alert of Apache Kafka')
    ;(await connect(keyStoreOf(ca.issue({ name: 'alice' })))).close()
    await node.stop()
  },
)

t.test('the subject of a certificate is mapped to the principal that ACLs see', async (t) => {
  const { node, ca, dir, connect, logged } = await secureNode(t, {
    'listener.name.ssl.ssl.client.auth': 'requested',
    'ssl.principal.mapping.rules': 'RULE:^CN=(A.*)$/$1/L',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  })
  const errorOf = async (properties: Texts) => {
    const peer = await connect(properties)
    const { errorCode } = await peer.send(API_KEY.DESCRIBE_LOG_DIRS, { topics: null })
    peer.close()
    return errorCode
  }
  t.equal(await errorOf(keyStoreOf(ca.issue({ name: 'Admin' }))), ErrorCode.NONE)
  t.equal(await errorOf(keyStoreOf(ca.issue({ name: 'Alice' }))), ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  t.equal(await errorOf({}), ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  await t.rejects(errorOf(keyStoreOf(testCa(dir, 'stranger').issue({ name: 'Admin' }))), 'an untrusted one is refused')
  await t.rejects(errorOf(keyStoreOf(ca.issue({ name: 'bob' }))))
  t.ok(await logged(/no rule of ssl.principal.mapping.rules matches CN=bob/))
  await node.stop()
})

t.test(
  'a key store is reloaded when its config or file changes, and an invalid new store does not replace the old store',
  async (t) => {
    const { node, ca, dir, connect, logged, shown } = await secureNode(t)
    const peer = await connect()
    const key = 'listener.name.ssl.ssl.keystore.location'
    const alter = async (name: string, value: string, resourceName = '1') => {
      const resources = [{ resourceType: 4, resourceName, configs: [{ name, value, configOperation: 0 }] }]
      return (await peer.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false })).responses[0]!
    }
    const refused: [Parameters<typeof alter>, RegExp][] = [
      [[key, `${dir}/missing`], /there is no such file/],
      [[key, ca.keyStore('dn.pem', { name: 'other' })], /ssl.allow.dn.changes/],
      [[key, ca.keyStore('san.pem', { hosts: ['localhost'] })], /lacks IP Address:127.0.0.1.*ssl.allow.san.changes/],
      [[key, ca.keyStore('old.pem', { isExpired: true })], /expired on/],
      [[key, ca.keyStore('next.pem'), ''], /cannot be set for all brokers/],
      [['ssl.keystore.location', `${dir}/next.pem`], /set listener.name.<listener>.ssl.keystore.location/],
    ]
    for (const [change, errorMessage] of refused)
      t.match(await alter(...change), { errorCode: ErrorCode.INVALID_REQUEST, errorMessage })
    t.equal((await shown()).serial, serialIn(`${dir}/node.pem`))

    t.equal((await alter(key, `${dir}/next.pem`)).errorCode, ErrorCode.NONE)
    await logged(/uses new TLS stores/)
    const second = serialIn(`${dir}/next.pem`)
    t.equal((await shown()).serial, second)
    ca.write('next.pem', 'half written')
    await logged(/keeps its TLS stores: .* neither PEM, PKCS12 nor JKS/)
    t.equal((await shown()).serial, second)
    ca.keyStore('next.pem')
    await logged(/uses new TLS stores/)
    t.equal((await shown()).serial, serialIn(`${dir}/next.pem`))

    t.equal((await alter('listener.name.ssl.ssl.key.password', 'hush')).errorCode, ErrorCode.NONE, 'connections stay')
    const resources = [{ resourceType: 4, resourceName: '1', configurationKeys: null }]
    const { results } = await peer.send(API_KEY.DESCRIBE_CONFIGS, { resources, includeSynonyms: true })
    t.equal(results[0]!.configs.find(({ name }) => name === key)?.value, `${dir}/next.pem`)
    t.notMatch(JSON.stringify(results), /hush/)
    peer.close()
    await node.stop()
  },
)

t.test('a new certificate that is not valid yet is loaded as soon as it becomes valid', async (t) => {
  const ca = testCa(t.testdir())
  const time = new ManualTime(Date.parse('2019-12-31T23:59:50Z'))
  const given = new Map([['ssl.keystore.location', ca.keyStore('node.pem')]])
  const uses = [{ name: 'SSL', listens: true, isBetweenNodes: false, namesClients: true }]
  const own = new NodeTls({
    system: { disk: system.disk, clock: time, timers: time, random: system.random },
    logger: silentLogger,
    given,
    uses,
  })
  const chain = () => own.listener('SSL')!.server.context().chain
  const first = chain()
  ca.keyStore('node.pem', { hosts: ['localhost', '127.0.0.1', '::1', 'longer.example'] })
  await time.run(5000)
  t.equal(chain(), first)
  await time.run(6000)
  t.not(chain(), first)
  own.close()
})

t.test('a certificate without clientAuth is refused only where nodes would ask each other for it', async (t) => {
  const ca = testCa(t.testdir())
  const serverOnly = unusualCertificate('node', { issuer: { ...ca, name: 'ca' }, extensions: ['serverAuth'] })
  const renew = () => ca.write('node.pem', serverOnly.key + serverOnly.cert)
  const restore = () => ca.keyStore('node.pem', { hosts: [] })
  const time = new ManualTime(Date.parse('2030-01-01T00:00:00Z'))
  const open = (store: string, clientAuth: string, hasPeers: boolean) =>
    new NodeTls({
      system: { disk: system.disk, clock: time, timers: time, random: system.random },
      logger: silentLogger,
      given: new Map(
        Object.entries({
          'ssl.keystore.location': store,
          'ssl.truststore.location': ca.trustStore,
          'ssl.client.auth': clientAuth,
        }),
      ),
      uses: [{ name: 'SSL', listens: true, isBetweenNodes: true, hasPeers: () => hasPeers, namesClients: true }],
    })
  const store = restore()
  const nodes = [open(store, 'required', true), open(store, 'none', true), open(store, 'required', false)]
  renew()
  await time.run(2000)
  nodes.push(open(store, 'required', true))
  const isRenewed = (node: NodeTls) => node.listener('SSL')!.server.context().chain?.includes(serverOnly.cert.trim())
  const reported = () => nodes.map(({ mismatches }) => mismatches.map(({ summary }) => summary))
  t.same(nodes.map(isRenewed), [false, true, true, true])
  t.match(reported(), [[/keeps its old TLS stores.*lacks clientAuth/], [], [], [/^Listener SSL: nodes would refuse/]])
  restore()
  await time.run(2000)
  t.same(reported().flat(), [])
})

t.test("ssl.cipher.suites accepts Java's cipher suite names, and the admin listener can serve HTTPS", async (t) => {
  const suite = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'
  const config = { 'ssl.cipher.suites': suite, 'odradek.admin.listener': 'https://127.0.0.1:0' }
  const { node, ca, shown } = await secureNode(t, config)
  t.equal((await shown()).cipher, suite)
  await t.rejects(shown({ minVersion: 'TLSv1.3' }), /protocol version/)
  const request = https.get({ ...node.adminAddress, path: '/health', ca: ca.cert, agent: false })
  t.match(String(await buffer((await once(request, 'response'))[0])), /"status":"ok"/)
  await t.rejects(fetch(`http://127.0.0.1:${node.adminAddress!.port}/health`))
  await node.stop()
})

for (const allowsWeak of ['false', 'true']) {
  const setting = `odradek.ssl.allow.weak.certificates=${allowsWeak}`
  const nodeWith = (t: Test, ...suites: string[]) =>
    secureNode(t, { 'ssl.cipher.suites': suites.join(), 'odradek.ssl.allow.weak.certificates': allowsWeak })
  const [suite12, suite13] = ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256', 'TLS_AES_128_GCM_SHA256']

  t.test(`with ${setting}, a listener accepts only the suites in ssl.cipher.suites`, async (t) => {
    const { node, shown } = await nodeWith(t, suite12, suite13)
    t.equal((await shown()).cipher, suite13)
    t.equal((await shown({ maxVersion: 'TLSv1.2' })).cipher, suite12)
    await t.rejects(shown({ maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384' }), /handshake failure/)
    await t.rejects(shown({ minVersion: 'TLSv1.3', ciphers: 'TLS_AES_256_GCM_SHA384' }), /handshake failure/)
    await node.stop()
  })

  t.test(`with ${setting}, a listener that has only TLS 1.3 suites refuses a TLS 1.2 client`, async (t) => {
    const { node, shown } = await nodeWith(t, suite13)
    t.equal((await shown()).cipher, suite13)
    await t.rejects(shown({ maxVersion: 'TLSv1.2' }), /protocol version/)
    await node.stop()
  })
}

t.test(
  'a server closes a connection whose TLS handshake does not complete in time, and a client checks the host name in the certificate of the server',
  async (t) => {
    const ca = testCa(t.testdir())
    const { context } = clientTls(system.disk, { 'ssl.keystore.location': ca.keyStore('a.pem', { hosts: ['a.test'] }) })
    const outcomes: Handshake[] = []
    const server = { context, clientAuth: 'none' as const, timeoutMs: 20 }
    const listening = await system.network.listen(
      { host: '127.0.0.1', port: 0 },
      (socket) => {
        socket.onHandshake!((outcome) => outcomes.push(outcome))
        socket.handle({ onData: () => {}, onDrain: () => {}, onClose: () => {} })
      },
      { tls: server },
    )
    const stalled = net.connect(listening.bound.port, '127.0.0.1').resume()
    stalled.write(Buffer.of(0x16, 3, 1))
    await once(stalled, 'close')
    t.strictSame(outcomes, [{ problem: 'it was not complete after 20 ms', isAbandoned: false }])
    server.timeoutMs = 30_000
    const connect = (algorithm: string) => {
      const properties = {
        'ssl.truststore.location': ca.trustStore,
        'ssl.endpoint.identification.algorithm': algorithm,
      }
      return system.network.connect(listening.bound, { timeoutMs: 30_000, tls: clientTls(system.disk, properties) })
    }
    await t.rejects(connect('https'), { code: 'ETLS', message: /does not match certificate's altnames/ })
    ;(await connect('')).destroy()
    await listening.close()
  },
)

t.test('a start takes the key store that was set dynamically, and the static one only in its absence', async (t) => {
  const { node, start, ca, dir, connect, shown } = await secureNode(t)
  const configs = [{ name: 'listener.name.ssl.ssl.keystore.location', value: ca.keyStore('next.pem') }]
  const peer = await connect()
  const resources = [{ resourceType: 4, resourceName: '1', configs }]
  await peer.send(API_KEY.ALTER_CONFIGS, { resources, validateOnly: false })
  peer.close()
  await node.stop()
  for (const [gone, kept] of [
    ['node.pem', 'next.pem'],
    ['next.pem', 'node.pem'],
  ] as const) {
    ca.keyStore(kept)
    rmSync(`${dir}/${gone}`)
    const again = await start()
    t.equal((await shown()).serial, serialIn(`${dir}/${kept}`))
    await again.stop()
  }
  rmSync(`${dir}/node.pem`)
  await t.rejects(start(), { message: /next\.pem/ })
})

t.test('an invalid check of host names gets only a warning on a listener that nodes do not connect to', async (t) => {
  const key = 'ssl.endpoint.identification.algorithm'
  const { node, dir, logged, shown } = await secureNode(t, { [key]: 'none' })
  t.ok(await logged(/identification.algorithm=none: expected https, or nothing/))
  t.equal((await shown()).serial, serialIn(`${dir}/node.pem`))
  await node.stop()
  const tlsFor = (isBetweenNodes: boolean) =>
    new NodeTls({
      system,
      logger: silentLogger,
      given: new Map([[key, '""']]),
      uses: [{ name: 'SSL', listens: false, isBetweenNodes, namesClients: true }],
    })
  t.throws(() => tlsFor(true), { message: /expected https/ })
  const unused = tlsFor(false)
  t.ok(unused.client('SSL')!.checksHostName)
  unused.close()
})

t.test("a listener's own principal builder is named at the start, and to doctor", async (t) => {
  const key = 'listener.name.ssl.principal.builder.class'
  const listeners = 'SSL://127.0.0.1:0,PLAINTEXT://127.0.0.1:0'
  const { node, setup } = await secureNode(t, { listeners, [key]: 'com.example.Names' })
  t.match(setup.config.warnings, [/principal\.builder\.class has no effect here.*other principals/])
  const doctor = await runCommand(['doctor', '--cluster-only', '-b', `127.0.0.1:${node.listeners[1]!.advertised.port}`])
  t.match(doctor, { code: 0, stdout: /principal\.builder\.class has no effect here/ })
  await node.stop()
  const usual = 'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder'
  t.same(resolveConfig({ file: { [key]: usual } }).warnings, [])
})
