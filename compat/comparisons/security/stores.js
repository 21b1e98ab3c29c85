// Tests many kinds of key stores and trust stores on Odradek and on Apache Kafka, with one listener for each store.
// Both brokers must present the same certificates and admit the same clients, except for the differences listed in
// docs/security.md.
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import tls from 'node:tls'
import kafkajs from 'kafkajs'
import { run, scenario } from '../../lib/runner.js'
import { freePorts, JAVA, SharedNode } from '../apache/node.js'
import { clientCertificates, keyStores, PASSWORD } from './store-matrix.js'

/** Key stores that Odradek can use to serve TLS connections but that Apache Kafka cannot load. */
const ONLY_ODRADEK_LOADS = [
  'openssl-pss-pem',
  'openssl-ed25519-pem',
  'openssl-ed448-pem',
  'unordered-pem',
  'ignored-key-password-p12',
  'traditional-pem',
  'traditional-aes-pem',
  'scrypt-pem',
]
/** The key stores for which Odradek does not send clients the same certificates as Apache Kafka does. */
const OTHER_CERTIFICATES = ['with-trust-store-pem', 'former-issuer-p12', 'two-keys-p12']
/** Clients that Apache Kafka serves and Odradek refuses. */
const ONLY_APACHE_SERVES = [
  'second-of-two-cas',
  'subject-of-its-ca',
  'expired-ca',
  'expired-pinned',
  'ca-for-servers',
  'any-usage',
  'sha1',
  'short-key',
]
const BOTH_REFUSE = ['issuer-is-no-ca']

const ANY_CIPHER = 'ALL:@SECLEVEL=0'
/** An ApiVersions v0 request without a client id. */
const API_VERSIONS = Buffer.from('0000000a0012000000000001ffff', 'hex')
const PROVIDERS = 'org.apache.kafka.common.config.provider'

const dir = mkdtempSync(join(tmpdir(), 'odradek-stores-'))
process.once('exit', () => rmSync(dir, { recursive: true, force: true }))

/**
 * Tries to load each key store with Apache Kafka's code, and returns the names of those that fail. `commands`, such as
 * keytool calls, run first to create any missing store files.
 */
function runJava({ stores, commands }) {
  const loads = Object.entries(stores).map(([name, settings]) => [
    'load',
    name,
    ...Object.entries(settings).map((setting) => setting.join('=')),
  ])
  const input = [...commands, ...loads].map((words) => `${words.join('\t')}\n`).join('')
  const options = ['--add-exports=java.base/sun.security.tools.keytool=ALL-UNNAMED']
  const output = execFileSync(JAVA[0], [...options, ...JAVA.slice(1), 'Stores'], { input, stdio: 'pipe' })
  return [...String(output).matchAll(/^refused (.+)$/gm)].map(([, name]) => name)
}

/**
 * Returns key store settings that take their secrets from Kafka's config providers (file, environment and directory),
 * together with the settings that enable those providers.
 */
function providedStores({ 'openssl-p256-p12': store }) {
  mkdirSync('secrets')
  writeFileSync('secrets.properties', `store=${PASSWORD}\n`)
  for (const file of ['p256.key', 'p256.crt']) writeFileSync(join('secrets', file), readFileSync(file))
  process.env.STORE_PASSWORD = PASSWORD
  const reference = (...parts) => `\${${parts.join(':')}}`
  return {
    stores: {
      'file-provider': { ...store, 'ssl.keystore.password': reference('file', resolve('secrets.properties'), 'store') },
      'env-provider': { ...store, 'ssl.keystore.password': reference('env', 'STORE_PASSWORD') },
      'directory-provider': {
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.key': reference('dir', resolve('secrets'), 'p256.key'),
        'ssl.keystore.certificate.chain': reference('dir', resolve('secrets'), 'p256.crt'),
      },
    },
    settings: {
      'config.providers': 'file,env,dir',
      'config.providers.file.class': `${PROVIDERS}.FileConfigProvider`,
      'config.providers.env.class': `${PROVIDERS}.EnvVarConfigProvider`,
      'config.providers.dir.class': `${PROVIDERS}.DirectoryConfigProvider`,
    },
  }
}

/**
 * Sets up a JAAS file in which the listener named SASL has the user alice, and all other listeners have the user bob.
 */
function nameJaasFile() {
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
  writeFileSync(
    'jaas.conf',
    `KafkaServer { ${module} user_bob="b"; };\nsasl.KafkaServer { ${module} user_alice="a"; };\n`,
  )
  process.env.KAFKA_OPTS = `-Djava.security.auth.login.config=${resolve('jaas.conf')}`
  // Apache Kafka's start script normally passes KAFKA_OPTS to the JVM, but this suite does not use that script. The
  // options are therefore copied to JAVA_TOOL_OPTIONS, which the JVM reads directly.
  process.env.JAVA_TOOL_OPTIONS = process.env.KAFKA_OPTS
}

/**
 * Returns the certificates that a listener sends, in PEM format and in the order in which they are sent. The result is
 * empty if the handshake fails.
 */
function presentedAt(port, name) {
  // Some builds of OpenSSL do not offer Ed448 unless they are asked to.
  const signatures = name.includes('-ed448-') ? ['-sigalgs', 'ed448'] : []
  const options = ['s_client', '-showcerts', '-cipher', ANY_CIPHER, '-connect', `127.0.0.1:${port}`, ...signatures]
  return new Promise((done) => {
    execFile('openssl', options, (failure, output) =>
      done(failure ? [] : (output.match(/-----BEGIN CERT[^-]+-----[^-]+/g) ?? [])),
    ).stdin.end()
  })
}

function isServedAt(port, { key, cert }) {
  return new Promise((done) => {
    const socket = tls.connect({ host: '127.0.0.1', port, key, cert, ciphers: ANY_CIPHER, rejectUnauthorized: false })
    socket.on('error', () => {}).on('close', () => done(false))
    socket.once('data', () => {
      done(true)
      socket.destroy()
    })
    socket.write(API_VERSIONS)
  })
}

function logsIn(broker, username) {
  const sasl = { mechanism: 'plain', username, password: username[0] }
  const options = { brokers: [broker], sasl, logLevel: 0, connectionTimeout: 20_000, retry: { retries: 0 } }
  const admin = new kafkajs.Kafka(options).admin()
  return admin
    .connect()
    .then(
      () => true,
      () => false,
    )
    .finally(admin.disconnect)
}

/**
 * Starts a node with one TLS listener per test case, and connects to each listener. Returns the certificate chains that
 * the node presents, and the names of the clients that it refuses.
 *
 * @param stores the key stores to test, each given as listener settings
 * @param clients the client certificates to test, each with the settings of the listener that checks it
 */
async function observe(program, stores, clients, common) {
  const all = [...Object.values(stores), ...Object.values(clients).map(({ settings }) => settings)]
  const ports = await freePorts(all.length)
  const protocols = [
    'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT',
    ...all.map((_, at) => `L${at}:SSL`),
  ]
  // Characters other than printable ASCII are escaped, because Java reads a properties file as Latin-1.
  const escaped = (value) =>
    String(value).replace(/[^ -~]/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, 0)}`)
  const prefixed = all.flatMap((settings, at) =>
    Object.entries(settings).map(([key, value]) => [`listener.name.l${at}.${key}`, escaped(value)]),
  )
  const node = await SharedNode.create(
    {
      ...common,
      ...Object.fromEntries(prefixed),
      'listener.security.protocol.map': protocols.join(),
      'sasl.enabled.mechanisms': 'PLAIN',
      'num.network.threads': 1,
    },
    ...ports.map((port, at) => `L${at}://127.0.0.1:${port}`),
  )
  try {
    await node.format('odradek')
    await node.start(program)
    const [chains, refused] = [{}, []]
    for (const name of Object.keys(stores)) chains[name] = await presentedAt(ports.shift(), name)
    for (const [name, client] of Object.entries(clients))
      if (!(await isServedAt(ports.shift(), client))) refused.push(name)
    const logins = [await logsIn(node.saslBootstrap, 'alice'), await logsIn(node.saslBootstrap, 'bob')]
    assert.deepEqual(logins, [true, false], `${program} reads the listener's own section of the JAAS file`)
    return { chains, refused }
  } finally {
    await node.kill()
    await node.remove()
  }
}

scenario(
  'both programs present the same certificates from each store, and admit the same clients',
  async () => {
    process.chdir(dir)
    const made = keyStores()
    const unloadable = runJava(made)
    const clients = clientCertificates()
    const provided = providedStores(made.stores)
    nameJaasFile()
    const stores = { ...made.stores, ...provided.stores }
    const shared = Object.fromEntries(Object.entries(stores).filter(([name]) => !unloadable.includes(name)))
    const ours = await observe('odradek', stores, clients, provided.settings)
    const theirs = await observe('apache', shared, clients, provided.settings)
    const differing = Object.keys(shared).filter((name) => ours.chains[name].join() !== theirs.chains[name].join())
    console.log(`# ${Object.keys(stores).length} stores, ${Object.keys(clients).length} clients`)
    assert.deepEqual(
      {
        notServed: Object.keys(stores).filter((name) => ours.chains[name].length === 0),
        unloadable,
        differing,
        refusedByApache: theirs.refused,
        refusedByOdradek: ours.refused,
      },
      {
        // Both Odradek and Apache Kafka load a DSA key, but TLS 1.3 cannot use it.
        notServed: ['keytool-dsa-jks', 'keytool-dsa-p12'],
        unloadable: ONLY_ODRADEK_LOADS,
        differing: OTHER_CERTIFICATES,
        refusedByApache: BOTH_REFUSE,
        refusedByOdradek: [...BOTH_REFUSE, ...ONLY_APACHE_SERVES],
      },
    )
  },
  { deadlineMs: 400_000 },
)

await run('Key stores', { ownNodes: true })
