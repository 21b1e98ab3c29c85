import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import kafkajs from 'kafkajs'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { readUrl } from '../../src/base/system/read-url.ts'
import { startBroker } from '../../src/entry/library/start-broker.ts'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { OAuthBearerClient } from '../../src/security/oauth/client.ts'
import { OAuthBearerServer } from '../../src/security/oauth/exchange.ts'
import { KeySource } from '../../src/security/oauth/key-source.ts'
import type { TokenCredentials } from '../../src/security/oauth/settings.ts'
import { signedValidator } from '../../src/security/oauth/signed.ts'
import { unsecuredToken } from '../../src/security/oauth/unsecured.ts'
import { clientCredentials } from '../../src/security/sasl-settings.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { Wire } from '../api/harness.ts'
import { logIn } from './logins.ts'

const PACKAGE = 'org.apache.kafka.common.security.oauthbearer'
const LISTENERS = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
  'inter.broker.listener.name': 'PLAINTEXT',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'sasl.mechanism.inter.broker.protocol': 'OAUTHBEARER',
  'connection.failed.authentication.delay.ms': 0,
}
const firstMessage = (token: string, id = '') => Buffer.from(`n,${id},\x01auth=Bearer ${token}\x01\x01`)

async function serve(t: Test, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function signingKey(kid: string) {
  const { publicKey, privateKey } = await generateKeyPair('ES256')
  const sign = (claims = {}) => {
    const iat = Math.floor(Date.now() / 1000)
    const all = { sub: 'alice', aud: 'kafka', iss: 'issuer', iat, exp: iat + 600, ...claims }
    return new SignJWT(all).setProtectedHeader({ alg: 'ES256', kid }).sign(privateKey)
  }
  return { jwk: { ...(await exportJWK(publicKey)), kid }, sign }
}

t.test('nodes and clients log in with tokens that the issuer has signed', async (t) => {
  const keys = [await signingKey('first')]
  const issuer = await serve(t, async ({ url, headers }, response) => {
    if (url === '/keys') return response.end(JSON.stringify({ keys: keys.map(({ jwk }) => jwk) }))
    if (headers.authorization !== `Basic ${btoa('node:secret')}`) return response.writeHead(401).end()
    return response.end(JSON.stringify({ access_token: await keys[0]!.sign({ sub: 'node' }) }))
  })
  const own = {
    'sasl.oauthbearer.token.endpoint.url': `${issuer}/token`,
    'sasl.oauthbearer.client.credentials.client.id': 'node',
    'sasl.oauthbearer.client.credentials.client.secret': 'secret',
  }
  const expected = { 'sasl.oauthbearer.expected.audience': 'kafka', 'sasl.oauthbearer.expected.issuer': 'issuer' }
  const cluster = await startCluster({
    brokers: 2,
    config: {
      ...{ ...LISTENERS, ...own, ...expected, 'sasl.oauthbearer.jwks.endpoint.url': `${issuer}/keys` },
      'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'sasl.mechanism.controller.protocol': 'OAUTHBEARER',
    },
  })
  t.teardown(() => cluster.stop())
  const port = Number(cluster.bootstrapServers.split(':').at(-1))
  const present = async (token: string, id = '') => {
    const wire = await Wire.open(port)
    t.teardown(() => wire.close())
    await wire.send(API_KEY.SASL_HANDSHAKE, 1, { mechanism: 'OAUTHBEARER' })
    return { wire, ...(await wire.send(API_KEY.SASL_AUTHENTICATE, 2, { authBytes: firstMessage(token, id) })) }
  }
  const { sign } = keys[0]!
  const { sessionLifetimeMs } = await present(await sign())
  t.ok(sessionLifetimeMs > 500_000 && sessionLifetimeMs <= 600_000, 'the session ends with the token')
  t.equal((await present(await sign(), 'a=bob')).errorCode, 58)
  keys.push(await signingKey('second'))
  t.ok((await present(await keys[1]!.sign())).sessionLifetimeMs > 0, 'a new key is valid at once')

  const claims = [{ aud: 'other' }, { iss: 'other' }, { exp: 1 }, { exp: undefined }, { iat: undefined }, { sub: ' ' }]
  const unsigned = unsecuredToken(new Map([['unsecuredLoginStringClaim_sub', 'alice']]), Date.now())
  const forged = await (await signingKey('first')).sign()
  for (const token of [...(await Promise.all(claims.map(sign))), forged, unsigned, 'rubbish']) {
    const { wire, errorCode, authBytes } = await present(token)
    t.same([errorCode, String(authBytes)], [0, '{"status":"invalid_token"}'])
    const last = await wire.send(API_KEY.SASL_AUTHENTICATE, 2, { authBytes: Buffer.of(1) })
    t.match(last, { errorCode: 58, errorMessage: '{"status":"invalid_token"}' })
  }
  const wrong = { ...own, 'sasl.mechanism': 'OAUTHBEARER', 'sasl.oauthbearer.client.credentials.client.secret': 'x' }
  await t.rejects(logIn(t, port, wrong), /no token from http:.*\/token: the server answered with HTTP status 401/)
})

/**
 * Returns a function that validates tokens against the single key `jwk`. The function reads the current time from
 * `clock`.
 */
function validatorWith(jwk: object, clock = new ManualTime(Date.now())) {
  const keys = { url: new URL('https://issuer/keys'), refreshMs: 60_000, backoffMs: 100, maxBackoffMs: 1000 }
  const validate = signedValidator(
    { kind: 'signed', keys, audience: ['kafka'], issuer: 'issuer', skewSeconds: 30, userClaim: 'sub' },
    { clock, timers: clock, logger: silentLogger, readUrl: async () => Buffer.from(JSON.stringify({ keys: [jwk] })) },
  )
  return async (token: string) => validate(token, { extensions: {} })
}

t.test(
  'a token is accepted only between its nbf and exp times, with a tolerance for clock skew at both ends',
  async (t) => {
    const { jwk, sign } = await signingKey('key')
    const now = 1_800_000_000
    const validate = validatorWith(jwk, new ManualTime(now * 1000))
    t.match(await validate(await sign({ exp: now - 29 })), { user: 'alice', expiresAt: (now - 29) * 1000 })
    for (const seconds of [31, 8 * 3600])
      await t.rejects(
        validate(await sign({ exp: now - seconds })),
        /claim "exp" is \d+, and the broker's clock is at 1800000000/,
      )
    await t.resolves(validate(await sign({ exp: now + 600, nbf: now + 29 })))
    await t.rejects(validate(await sign({ exp: now + 600, nbf: now + 31 })), /claim "nbf"/)
  },
)

t.test(
  'tokens can be verified with a JWKS entry that lists both "sign" and "verify" in key_ops, and with an entry that includes the private key',
  async (t) => {
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    const claims = new SignJWT({ sub: 'alice', aud: 'kafka', iss: 'issuer' }).setIssuedAt().setExpirationTime('1h')
    const token = await claims.setProtectedHeader({ alg: 'RS256' }).sign(privateKey)
    const jwk = publicKey.export({ format: 'jwk' })
    for (const key of [{ ...jwk, key_ops: ['sign', 'verify'] }, privateKey.export({ format: 'jwk' })])
      t.match(await validatorWith(key)(token), { user: 'alice' })
    await t.rejects(validatorWith({ ...jwk, key_ops: ['encrypt'] })(token), /no applicable key/)
  },
)

t.test('a JWKS URL that returns 404 or an empty key set causes a warning at startup', async (t) => {
  const issuer = await serve(t, ({ url }, response) =>
    response.writeHead(url === '/wrong' ? 404 : 200).end('{"keys":[]}'),
  )
  const flags = {
    listeners: 'A://127.0.0.1:0,B://127.0.0.1:0',
    'listener.security.protocol.map': 'A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.oauthbearer.expected.audience': 'kafka',
    'sasl.oauthbearer.expected.issuer': 'issuer',
    'sasl.oauthbearer.jwks.endpoint.url': `${issuer}/wrong`,
    'listener.name.b.sasl.oauthbearer.jwks.endpoint.url': `${issuer}/empty`,
  }
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (line: string) => warnings.push(line) }
  const node = new Node(createSystem(), setUp({ flags, dataDir: t.testdir() }), logger, (error) => t.error(error))
  await node.start()
  await node.stop()
  t.match(warnings, [/\/wrong cannot be read: .* 404; logins with OAUTHBEARER fail until/, /\/empty is empty; /])
})

t.test(
  'the client id and secret in a token request are URL-encoded only if sasl.oauthbearer.header.urlencode is true',
  async (t) => {
    const headerWith = async (more: Record<string, string>) => {
      const credentials = clientCredentials({
        'sasl.mechanism': 'OAUTHBEARER',
        'sasl.oauthbearer.token.endpoint.url': 'https://issuer/token',
        'sasl.oauthbearer.client.credentials.client.id': 'urn:app',
        'sasl.oauthbearer.client.credentials.client.secret': 'a+b%c ~*',
        ...more,
      })
      let header = ''
      const client = new OAuthBearerClient(credentials as TokenCredentials, new ManualTime(), async (_, post) => {
        header = atob(post!.headers.authorization!.slice('Basic '.length))
        return Buffer.from('{"access_token":"a"}')
      })
      await client.begin().answer(undefined)
      return header
    }
    t.equal(await headerWith({}), 'urn:app:a+b%c ~*')
    t.equal(await headerWith({ 'sasl.oauthbearer.header.urlencode': 'true' }), 'urn%3Aapp:a%2Bb%25c+%7E*')
    await t.rejects(headerWith({ 'sasl.oauthbearer.header.urlencode': 'yes' }), /urlencode must be true or false/)
  },
)

t.test('unsigned tokens are accepted only if their validator is configured explicitly', async (t) => {
  const jaas = (more: string) => `${PACKAGE}.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="a" ${more};`
  const prefix = 'listener.name.plaintext.oauthbearer.'
  const config = { ...LISTENERS, [`${prefix}sasl.jaas.config`]: jaas('unsecuredValidatorRequiredScope="kafka"') }
  await t.rejects(startBroker({ config }), /OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url. To accept unsigned/)
  const validator = `${PACKAGE}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`
  const broker = await startBroker({
    config: { ...config, [`${prefix}sasl.server.callback.handler.class`]: validator },
  })
  t.teardown(() => broker.stop())
  const as = (more: string) =>
    logIn(t, broker.port, { 'sasl.mechanism': 'OAUTHBEARER', 'sasl.jaas.config': jaas(more) })
  await t.resolves((await as('unsecuredLoginListClaim_scope=",other,kafka"')).send(API_KEY.METADATA, { topics: [] }))
  await t.rejects(as(''), /insufficient_scope/)
})

t.test('a function passed to startBroker or startCluster can validate the OAUTHBEARER tokens of clients', async (t) => {
  const sasl = { oauthbearer: async (token: string) => token === 'signed-url' && 'alice' }
  for (const running of [await startBroker({ sasl }), await startCluster({ brokers: 2, sasl, topics: ['orders'] })]) {
    t.teardown(() => running.stop())
    const describeWith = async (value: string) => {
      const login = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) } as const
      const brokers = running.bootstrapServers.split(',')
      const admin = new kafkajs.Kafka({ brokers, sasl: login, logLevel: 0, retry: { retries: 0 } }).admin()
      return admin.connect().then(admin.describeCluster).finally(admin.disconnect)
    }
    t.equal((await describeWith('signed-url')).clusterId, running.clusterId)
    await t.rejects(describeWith('other'))
  }
})

t.test('the message that explains why a token was refused does not contain the token', async (t) => {
  const server = new OAuthBearerServer((token) => Promise.reject(new Error(`${token} is wrong`)))
  t.match(await server.step(firstMessage('s3cret')), { refusal: 'OAUTHBEARER token refused: <token> is wrong' })
})

t.test(
  'cached keys stay valid while the JWKS endpoint is slow, is down, or returns something other than a key set',
  async (t) => {
    const time = new ManualTime()
    const warnings: string[] = []
    let answer = async (): Promise<Buffer> => Buffer.from('<html>private')
    const source = new KeySource(
      {
        url: new URL('https://user:password@issuer/keys?secret'),
        refreshMs: 60_000,
        backoffMs: 100,
        maxBackoffMs: 1000,
      },
      {
        clock: time,
        timers: time,
        logger: { ...silentLogger, warn: (line) => warnings.push(line) },
        readUrl: () => answer(),
      },
      (json) => json,
    )
    const problem =
      'the keys at https://issuer/keys cannot be read: it is not a JSON Web Key Set such as {"keys":[...]}'
    await t.rejects(source.current(), { message: problem })
    answer = async () => Buffer.from('\ufeff"old"')
    await t.rejects(source.current(), 'until the back-off has passed')
    time.advance(100)
    t.equal(await source.current(), 'old')
    let fail = (_: Error) => {}
    answer = () =>
      new Promise((_, reject) => {
        fail = reject
      })
    time.advance(60_000)
    const waiting = source.current()
    time.advance(1000)
    t.equal(await waiting, 'old')
    fail(new Error('ECONNREFUSED'))
    await time.settle()
    t.equal(await source.current(), 'old')
    t.same(warnings, ['the keys at https://issuer/keys cannot be read: ECONNREFUSED; the old keys stay in use'])
  },
)

t.test('the OAuth HTTP client refuses a response that is too large, is cut off, or has an error status', async (t) => {
  const url = await serve(t, (request, response) => {
    if (request.url === '/large') response.end(Buffer.alloc(2 << 20))
    else if (request.url === '/cut') response.write('{', () => response.destroy())
    else response.writeHead(503).end()
  })
  await t.rejects(readUrl(new URL(`${url}/large`)), /more than 1048576 bytes/)
  await t.rejects(readUrl(new URL(`${url}/cut`)), /aborted|hang up|ECONNRESET/)
  await t.rejects(readUrl(new URL(url)), /HTTP status 503/)
})

t.test('a refused token is described by the claim that it has, and the one that is expected', async (t) => {
  const { jwk, sign } = await signingKey('key')
  const validate = validatorWith(jwk)
  await t.rejects(validate(await sign({ aud: ['account'] })), {
    message:
      'its claim "aud" is ["account"], but sasl.oauthbearer.expected.audience is ["kafka"] (claimed user: "alice")',
  })
  await t.rejects(validate(await sign({ iss: undefined })), /"iss" is missing, but .*expected.issuer is "issuer"/)
})
