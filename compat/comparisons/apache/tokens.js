// Tests that clients can log in with OAUTHBEARER and with delegation tokens. Apache Kafka and Odradek take turns as the
// broker, and use the same data and configuration files.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { promisify } from 'node:util'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import kafkajs from 'kafkajs'
import { run, scenario } from '../../lib/runner.js'
import { java, SharedNode } from './node.js'

const PACKAGE = 'org.apache.kafka.common.security.oauthbearer'
const { publicKey, privateKey } = await generateKeyPair('RS256')
const keys = [{ ...(await exportJWK(publicKey)), kid: 'key', alg: 'RS256' }]
const sign = (aud = 'kafka') =>
  new SignJWT({ sub: 'alice', iss: 'issuer', aud })
    .setProtectedHeader({ alg: 'RS256', kid: 'key' })
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(privateKey)

const issuer = createServer(async ({ url }, response) => {
  response.setHeader('content-type', 'application/json')
  response.end(JSON.stringify(url === '/keys' ? { keys } : { access_token: await sign() }))
})
await once(issuer.listen(0, '127.0.0.1').unref(), 'listening')
const [keysUrl, tokenUrl] = ['keys', 'token'].map((path) => `http://127.0.0.1:${issuer.address().port}/${path}`)
process.env.JAVA_TOOL_OPTIONS = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${keysUrl},${tokenUrl}`

async function withKafkajs(bootstrap, value) {
  const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) }
  const admin = new kafkajs.Kafka({ brokers: [bootstrap], sasl, logLevel: 0, retry: { retries: 0 } }).admin()
  try {
    await admin.connect()
    return `${(await admin.describeCluster()).brokers.length} broker`
  } catch {
    return 'refused'
  } finally {
    await admin.disconnect()
  }
}

async function withKcat(bootstrap) {
  const unsigned = ['enable.sasl.oauthbearer.unsecure.jwt=true', 'sasl.oauthbearer.config=principal=alice']
  const settings = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=OAUTHBEARER', ...unsigned]
  const { stdout } = await promisify(execFile)('kcat', [
    '-LJ',
    '-m',
    '30',
    '-b',
    bootstrap,
    ...settings.flatMap((one) => ['-X', one]),
  ])
  return `${JSON.parse(stdout).brokers.length} broker`
}

scenario(
  'logins with tokens have the same results on both, and each accepts the delegation tokens of the other',
  async () => {
    const node = await SharedNode.create({
      'sasl.enabled.mechanisms': 'OAUTHBEARER,SCRAM-SHA-256',
      'listener.name.sasl.oauthbearer.sasl.jaas.config': `${PACKAGE}.OAuthBearerLoginModule required;`,
      'listener.name.sasl.oauthbearer.sasl.server.callback.handler.class': `${PACKAGE}.OAuthBearerValidatorCallbackHandler`,
      'sasl.oauthbearer.jwks.endpoint.url': keysUrl,
      'sasl.oauthbearer.expected.audience': 'kafka',
      'sasl.oauthbearer.expected.issuer': 'issuer',
      'delegation.token.secret.key': 'the secret',
    })
    try {
      await node.format('odradek')
      let kept = []
      for (const program of ['odradek', 'apache', 'odradek']) {
        await node.start(program)
        const { saslBootstrap: bootstrap } = node
        const lines = (await java('Tokens', bootstrap, tokenUrl, ...kept)).trim().split('\n')
        kept = lines.pop().split(' ')
        const used = ['list topics: ok', 'create token: UnsupportedByAuthenticationException']
        const refused = ['list topics', 'create token'].map((what) => `${what}: SaslAuthenticationException`)
        const ended = ['renew: ok', 'expire: ok', 'renew: DelegationTokenNotFoundException']
        const created = 'User:alice User:alice 86400000 604800000'
        assert.deepEqual([program, ...lines], [program, created, ...used, ...used, ...refused, ...ended])
        assert.equal(await withKafkajs(bootstrap, await sign()), '1 broker', program)
        assert.equal(await withKafkajs(bootstrap, await sign('other')), 'refused', program)
        await node.stop()
      }
    } finally {
      await node.remove()
    }
  },
  { deadlineMs: 300_000 },
)

// kcat cannot fetch a signed token from an OAuth token endpoint, because Debian builds librdkafka without that feature.
// This scenario therefore uses an unsigned token.
scenario(
  'kcat logs in to both with an unsigned token',
  async () => {
    const node = await SharedNode.create({
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'listener.name.sasl.oauthbearer.sasl.jaas.config': `${PACKAGE}.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="node";`,
      'listener.name.sasl.oauthbearer.sasl.server.callback.handler.class': `${PACKAGE}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`,
    })
    try {
      await node.format('odradek')
      for (const program of ['odradek', 'apache']) {
        await node.start(program)
        assert.equal(await withKcat(node.saslBootstrap), '1 broker', program)
        await node.stop()
      }
    } finally {
      await node.remove()
    }
  },
  { deadlineMs: 300_000 },
)

await run('logins with tokens', { ownNodes: true })
