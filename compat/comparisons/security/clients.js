// Tests that four client libraries can write a record and read it back over SSL and SASL_SSL. Odradek and Apache Kafka
// take turns as the broker, with the same configuration and key files.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from 'jose'
import kafkajs from 'kafkajs'
import { testCa } from '../../../test/security/tls/certificates.ts'
import { run, scenario } from '../../lib/runner.js'
import { freePorts, java, SharedNode } from '../apache/node.js'

const SECURITY = 'org.apache.kafka.common.security'
const GO_LOGIN = fileURLToPath(new URL('../../clients/go/target/login', import.meta.url))
const dir = mkdtempSync(join(tmpdir(), 'odradek-security-'))
process.once('exit', () => rmSync(dir, { recursive: true, force: true }))
const ca = testCa(dir)
const [issuer, forger] = await Promise.all([generateKeyPair('ES256'), generateKeyPair('ES256')])
const keys = [{ ...(await exportJWK(issuer.publicKey)), kid: 'key', alg: 'ES256', use: 'sig' }]
const keysUrl = pathToFileURL(ca.write('jwks.json', JSON.stringify({ keys }))).href
const CLAIMS = { sub: 'alice', iss: 'issuer', aud: 'kafka', scope: 'all' }
const withTimes = (token) => token.setIssuedAt().setExpirationTime('1h')

/**
 * Returns a signed JWT, and the URL of a file that contains the JWT. The Java client reads its token from that file.
 */
async function signed(name, { privateKey }) {
  const jwt = await withTimes(new SignJWT(CLAIMS)).setProtectedHeader({ alg: 'ES256', kid: 'key' }).sign(privateKey)
  return { jwt, tokenUrl: pathToFileURL(ca.write(name, jwt)).href }
}
const [valid, forged] = [await signed('valid.jwt', issuer), await signed('forged.jwt', forger)]
const urls = [keysUrl, valid.tokenUrl, forged.tokenUrl]
process.env.JAVA_TOOL_OPTIONS = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${urls}`
const unsignedBootstrap = `127.0.0.1:${await freePorts(1)}`

function command(program, args, input = '') {
  const running = promisify(execFile)(program, args)
  running.child.stdin.on('error', () => {}).end(input)
  return running
}

async function withKafkajs({ server, ca, identity, user, password, jwt }) {
  const own = identity && readFileSync(identity)
  const sasl = jwt
    ? { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: jwt }) }
    : user && { mechanism: 'scram-sha-256', username: user, password }
  const ssl = { ca: readFileSync(ca), key: own, cert: own }
  const config = { brokers: [server], ssl, sasl, logLevel: 0, connectionTimeout: 20_000, retry: { retries: 1 } }
  const kafka = new kafkajs.Kafka(config)
  const value = randomUUID()
  const [producer, consumer] = [
    kafka.producer(),
    kafka.consumer({ groupId: value, maxWaitTimeInMs: 20, retry: { retries: 20 } }),
  ]
  try {
    await producer.connect()
    await producer.send({ topic: 'secure', messages: [{ value }] })
    await consumer.subscribe({ topic: 'secure', fromBeginning: true })
    await new Promise((resolve, reject) => {
      const eachMessage = ({ message }) => String(message.value) === value && resolve()
      consumer.run({ eachMessage, autoCommit: false }).catch(reject)
    })
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()])
  }
}

async function withKcat({ server, ca, identity, user, password, jwt, outcome }) {
  const settings = [
    `security.protocol=${user || jwt ? 'SASL_SSL' : 'SSL'}`,
    `ssl.ca.location=${ca}`,
    // kcat retries until this timeout, so the timeout is short when a refusal is expected.
    `message.timeout.ms=${outcome === 'read' ? 30_000 : 1500}`,
    identity ? [`ssl.certificate.location=${identity}`, `ssl.key.location=${identity}`] : [],
    user ? ['sasl.mechanism=SCRAM-SHA-256', `sasl.username=${user}`, `sasl.password=${password}`] : [],
    jwt ? ['sasl.mechanism=OAUTHBEARER', 'enable.sasl.oauthbearer.unsecure.jwt=true'] : [],
    jwt ? 'sasl.oauthbearer.config=principal=alice' : [],
  ].flat()
  const common = ['-t', 'secure', '-b', server, ...settings.flatMap((one) => ['-X', one])]
  const value = randomUUID()
  await command('kcat', ['-P', ...common], value)
  const { stdout } = await command('kcat', ['-C', '-e', '-o', 'beginning', '-X', 'fetch.wait.max.ms=20', ...common])
  assert.ok(stdout.includes(value))
}

const withFranzGo = (client) => command(GO_LOGIN, [JSON.stringify(client)])

function javaProperties({ server, ca: trusted, identity, user, password, jwt, tokenUrl }, index) {
  const scram = `ScramLoginModule required username="${user}" password="${password}";`
  const oauth = `OAuthBearerLoginModule required${tokenUrl ? '' : ' unsecuredLoginStringClaim_sub="alice"'};`
  const handler = `sasl.login.callback.handler.class=${SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler`
  const lines = [
    `bootstrap.servers=${server}`,
    `security.protocol=${user || jwt ? 'SASL_SSL' : 'SSL'}`,
    [
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${trusted}`,
      'enable.idempotence=false',
      'max.block.ms=120000',
      'fetch.max.wait.ms=20',
    ],
    identity ? ['ssl.keystore.type=PEM', `ssl.keystore.location=${identity}`] : [],
    user ? ['sasl.mechanism=SCRAM-SHA-256', `sasl.jaas.config=${SECURITY}.scram.${scram}`] : [],
    jwt ? ['sasl.mechanism=OAUTHBEARER', `sasl.jaas.config=${SECURITY}.oauthbearer.${oauth}`] : [],
    tokenUrl ? [handler, `sasl.oauthbearer.token.endpoint.url=${tokenUrl}`] : [],
  ]
  return ca.write(`${index}.properties`, lines.flat().join('\n'))
}

const withJava = async (clients) => (await java('Login', ...clients.map(javaProperties))).trim().split('\n')

/**
 * Returns the client configurations to test, by name. Each has an expected `outcome`:
 * - 'read': the client can write a record and read it back.
 * - An exception name: the Java client throws that exception. Other clients just have to fail.
 */
function clientsOf({ bootstrap, saslBootstrap }) {
  const ssl = { server: bootstrap, ca: ca.trustStore, outcome: 'read' }
  const sasl = { ...ssl, server: saslBootstrap }
  const refused = { outcome: 'SslAuthenticationException' }
  const jwt = withTimes(new UnsecuredJWT(CLAIMS)).encode()
  const unknown = { outcome: 'SaslAuthenticationException' }
  const identity = ca.keyStore('alice.pem', { name: 'alice' })
  return {
    'a certificate': { ...ssl, identity },
    'no certificate': { ...ssl, ...refused },
    'an expired certificate': { ...ssl, identity: ca.keyStore('old.pem', { isExpired: true }), ...refused },
    'another CA': { ...ssl, identity, ca: testCa(dir, 'other').trustStore, ...refused },
    'a user without an ACL': {
      ...ssl,
      identity: ca.keyStore('bob.pem', { name: 'bob' }),
      outcome: 'TopicAuthorizationException',
    },
    'a signed token': { ...sasl, ...valid },
    'a forged token': { ...sasl, ...forged, ...unknown },
    'an unsigned token, where those are asked for': { ...sasl, server: unsignedBootstrap, jwt },
    'a wrong password': { ...sasl, user: 'alice', password: 'wrong', ...unknown },
    SCRAM: { ...sasl, user: 'alice', password: 'secret' },
  }
}

async function checkJava(program, clients) {
  const lines = await withJava(Object.values(clients))
  const [user, password] = lines.pop().split(' ')
  console.log(`# ${program}, Java: ${lines.join(', ')}`)
  assert.deepEqual([program, ...lines], [program, ...Object.values(clients).map(({ outcome }) => outcome), 'read'])
  await withFranzGo({ ...clients.SCRAM, user, password, isToken: true })
}

async function checkOthers(program, [name, client]) {
  // Skip kcat where it cannot log in:
  // - SCRAM on Apache Kafka 4, which rejects the repeated nonce sent by librdkafka before 2.6.1. Odradek accepts it.
  // - Signed OAuth tokens. Debian's kcat can only make unsigned ones.
  const kcat = (program === 'apache' && name === 'SCRAM') || client.tokenUrl ? [] : [withKcat]
  const trying = [withKafkajs, ...kcat, withFranzGo].map(async (use) => {
    const failure = await use(client).then(() => undefined, String)
    assert.equal(failure === undefined, client.outcome === 'read', `${program}, ${name}, ${use.name}: ${failure}`)
  })
  await Promise.all(trying)
}

async function checkClients(program, node) {
  const clients = clientsOf(node)
  // The Java client runs first, because it creates the topic.
  await checkJava(program, clients)
  await Promise.all(Object.entries(clients).map((client) => checkOthers(program, client)))
}

scenario(
  'clients on SSL and SASL_SSL have the same results on both',
  async () => {
    const trustStore = join(dir, 'trust.p12')
    const importing = ['-importcert', '-noprompt', '-file', ca.trustStore, '-storepass', 'changeit']
    await command('keytool', [...importing, '-keystore', trustStore])
    const unsigned = 'oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler'
    const node = await SharedNode.create(
      {
        'listener.security.protocol.map': 'PLAINTEXT:SSL,CONTROLLER:SSL,SASL:SASL_SSL,UNSIGNED:SASL_SSL',
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.location': ca.keyStore('node.pem'),
        'ssl.truststore.location': trustStore,
        'ssl.truststore.password': 'changeit',
        'ssl.client.auth': 'required',
        'ssl.principal.mapping.rules': 'RULE:^CN=(alice)$/$1/,DEFAULT',
        'super.users': 'User:CN=node;User:alice',
        'allow.everyone.if.no.acl.found': false,
        'sasl.enabled.mechanisms': 'OAUTHBEARER,SCRAM-SHA-256',
        'listener.name.sasl.oauthbearer.sasl.jaas.config': `${SECURITY}.oauthbearer.OAuthBearerLoginModule required;`,
        'listener.name.sasl.oauthbearer.sasl.server.callback.handler.class': `${SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler`,
        'sasl.oauthbearer.jwks.endpoint.url': keysUrl,
        'sasl.oauthbearer.expected.audience': CLAIMS.aud,
        'sasl.oauthbearer.expected.issuer': CLAIMS.iss,
        'listener.name.unsigned.sasl.enabled.mechanisms': 'OAUTHBEARER',
        'listener.name.unsigned.oauthbearer.sasl.jaas.config': `${SECURITY}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node";`,
        'listener.name.unsigned.oauthbearer.sasl.server.callback.handler.class': `${SECURITY}.${unsigned}`,
        'delegation.token.secret.key': 'the secret',
        'offsets.topic.num.partitions': 1,
      },
      `UNSIGNED://${unsignedBootstrap}`,
    )
    try {
      await node.format('odradek', '--add-scram', 'SCRAM-SHA-256=[name=alice,password=secret]')
      for (const program of ['odradek', 'apache']) {
        await node.start(program)
        await checkClients(program, node)
        await node.stop()
      }
    } finally {
      await node.remove()
    }
  },
  { deadlineMs: 400_000 },
)

await run('TLS', { ownNodes: true })
