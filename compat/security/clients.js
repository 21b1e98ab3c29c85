// Four clients write a record on SSL and SASL_SSL, to Odradek and to Apache Kafka in turn, with the same files.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { UnsecuredJWT } from 'jose'
import kafkajs from 'kafkajs'
import { testCa } from '../../dist/test/security/tls/certificates.js'
import { java, SharedNode } from '../apache/node.js'
import { run, scenario } from '../lib/runner.js'

const SECURITY = 'org.apache.kafka.common.security'
const GO_LOGIN = fileURLToPath(new URL('../go/target/login', import.meta.url))
const dir = mkdtempSync(join(tmpdir(), 'odradek-security-'))
process.once('exit', () => rmSync(dir, { recursive: true, force: true }))
const ca = testCa(dir)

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
  const producer = new kafkajs.Kafka(config).producer()
  try {
    await producer.connect()
    await producer.send({ topic: 'secure', messages: [{ value: 'kafkajs' }] })
  } finally {
    await producer.disconnect()
  }
}

function withKcat({ server, ca, identity, user, password, jwt, outcome }) {
  const settings = [
    `security.protocol=${user || jwt ? 'SASL_SSL' : 'SSL'}`,
    `ssl.ca.location=${ca}`,
    // kcat tries again until this time is over.
    `message.timeout.ms=${outcome === 'written' ? 30_000 : 1500}`,
    identity ? [`ssl.certificate.location=${identity}`, `ssl.key.location=${identity}`] : [],
    user ? ['sasl.mechanism=SCRAM-SHA-256', `sasl.username=${user}`, `sasl.password=${password}`] : [],
    jwt ? ['sasl.mechanism=OAUTHBEARER', 'enable.sasl.oauthbearer.unsecure.jwt=true'] : [],
    jwt ? 'sasl.oauthbearer.config=principal=alice' : [],
  ].flat()
  return command('kcat', ['-P', '-t', 'secure', '-b', server, ...settings.flatMap((one) => ['-X', one])], 'kcat\n')
}

const withFranzGo = (client) => command(GO_LOGIN, [JSON.stringify(client)])

function javaProperties({ server, ca: trusted, identity, user, password, jwt, isToken = false }, index) {
  const scram = `ScramLoginModule required username="${user}" password="${password}" tokenauth="${isToken}";`
  const oauth = 'OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="alice";'
  const lines = [
    `bootstrap.servers=${server}`,
    `security.protocol=${user || jwt ? 'SASL_SSL' : 'SSL'}`,
    [
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${trusted}`,
      'enable.idempotence=false',
      'max.block.ms=120000',
    ],
    identity ? ['ssl.keystore.type=PEM', `ssl.keystore.location=${identity}`] : [],
    user ? ['sasl.mechanism=SCRAM-SHA-256', `sasl.jaas.config=${SECURITY}.scram.${scram}`] : [],
    jwt ? ['sasl.mechanism=OAUTHBEARER', `sasl.jaas.config=${SECURITY}.oauthbearer.${oauth}`] : [],
  ]
  return ca.write(`${index}.properties`, lines.flat().join('\n'))
}

const withJava = async (clients) => (await java('Login', ...clients.map(javaProperties))).trim().split('\n')

/** Returns the clients by name. `outcome` is that of the Java client; for the others each error counts as `refused`. */
function clientsOf({ bootstrap, saslBootstrap }) {
  const ssl = { server: bootstrap, ca: ca.trustStore, outcome: 'written' }
  const sasl = { ...ssl, server: saslBootstrap }
  const refused = { outcome: 'SslAuthenticationException' }
  const jwt = new UnsecuredJWT({ sub: 'alice' }).setIssuedAt().setExpirationTime('1h').encode()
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
    OAUTHBEARER: { ...sasl, jwt },
    'a wrong password': { ...sasl, user: 'alice', password: 'wrong', outcome: 'SaslAuthenticationException' },
    SCRAM: { ...sasl, user: 'alice', password: 'secret' },
  }
}

async function checkClients(program, node) {
  const clients = clientsOf(node)
  const lines = await withJava(Object.values(clients))
  console.log(`# ${program}, Java: ${lines.slice(0, -1).join(', ')}`)
  const [user, password] = lines.pop().split(' ')
  assert.deepEqual([program, lines], [program, Object.values(clients).map(({ outcome }) => outcome)])
  const withToken = { ...clients.SCRAM, user, password, isToken: true }
  assert.equal((await withJava([withToken, clients.SCRAM]))[0], 'written', `${program}: a delegation token`)
  await withFranzGo(withToken)
  for (const [name, client] of Object.entries(clients)) {
    // librdkafka before 2.6.1 repeats its SCRAM nonce, which Apache Kafka 4 refuses and Odradek accepts.
    const kcat = program === 'apache' && name === 'SCRAM' ? [] : [withKcat]
    const writing = [withKafkajs, ...kcat, withFranzGo].map(async (write) => {
      const failure = await write(client).then(() => undefined, String)
      assert.equal(
        failure === undefined,
        client.outcome === 'written',
        `${program}, ${name}, ${write.name}: ${failure}`,
      )
    })
    await Promise.all(writing)
  }
}

scenario(
  'clients on SSL and SASL_SSL have the same results on both',
  async () => {
    const trustStore = join(dir, 'trust.p12')
    const importing = ['-importcert', '-noprompt', '-file', ca.trustStore, '-storepass', 'changeit']
    await command('keytool', [...importing, '-keystore', trustStore])
    const unsigned = 'oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler'
    const node = await SharedNode.create({
      'listener.security.protocol.map': 'PLAINTEXT:SSL,CONTROLLER:SSL,SASL:SASL_SSL',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': ca.keyStore('node.pem'),
      'ssl.truststore.location': trustStore,
      'ssl.truststore.password': 'changeit',
      'ssl.client.auth': 'required',
      'ssl.principal.mapping.rules': 'RULE:^CN=(alice)$/$1/,DEFAULT',
      'super.users': 'User:CN=node;User:alice',
      'allow.everyone.if.no.acl.found': false,
      'sasl.enabled.mechanisms': 'OAUTHBEARER,SCRAM-SHA-256',
      'listener.name.sasl.oauthbearer.sasl.jaas.config': `${SECURITY}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node";`,
      'listener.name.sasl.oauthbearer.sasl.server.callback.handler.class': `${SECURITY}.${unsigned}`,
      'delegation.token.secret.key': 'the secret',
    })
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
