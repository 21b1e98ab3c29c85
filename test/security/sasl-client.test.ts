import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { credentialOf, type ScramMechanism } from '../../src/metadata/scram.ts'
import { Peer } from '../../src/net/peer.ts'
import { saslClient } from '../../src/security/sasl-client.ts'
import { SaslServer } from '../../src/security/sasl-server.ts'
import { saltedPassword } from '../../src/security/scram.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { apiVersionsReply, memoryServer, replyTo } from '../net/harness.ts'

const random = new SeededRandom(1)
const SALT = Buffer.from('salt of some bytes')
const SCRAM = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const

/** Starts a server with the user alice and the password "secret". */
async function world({ maxReauthMs = 0, mechanisms = ['PLAIN', ...SCRAM] as string[] } = {}) {
  const sasl = new SaslServer({
    system: { clock: { wallMs: () => 0, monotonicMs: () => made.time.monotonicMs() }, timers: timersOf(), random },
    listeners: new Map([
      [
        'PLAINTEXT',
        {
          mechanisms,
          passwords: new Map([['alice', 'secret']]),
          maxTokenBytes: 1000,
          maxReauthMs: new Map(mechanisms.map((name) => [name, maxReauthMs])),
          failureDelayMs: 100,
        },
      ],
    ]),
    credential: (mechanism, user) =>
      user === 'alice'
        ? credentialOf(mechanism, saltedPassword(mechanism, 'secret', SALT, 4096), SALT, 4096)
        : undefined,
  })
  function timersOf() {
    return { after: (ms: number, task: () => void) => made.time.after(ms, task), soon: () => {} }
  }
  const users: string[] = []
  const made = await memoryServer({
    dispatch: (request) => {
      if (request.header.apiKey !== API_KEY.API_VERSIONS) {
        users.push(request.connection.principal.name)
        return replyTo(request, 60)
      }
      return apiVersionsReply(request, [
        [API_KEY.METADATA, 0, 12],
        [17, 0, 1],
        [API_KEY.API_VERSIONS, 0, 4],
        [36, 0, 2],
      ])
    },
    authenticator: (listener) => sasl.authenticator(listener),
  })
  const refusals: string[] = []
  const hooks = { onBegin: () => {} }
  const connect = async (mechanism: string, user: string, password: string) => {
    const login = saslClient({ mechanism, user, password }, random)
    const connecting = Peer.connect({
      system: made.system,
      address: { host: 'localhost', port: 9092 },
      clientId: 'test',
      login: {
        mechanism,
        begin: () => {
          hooks.onBegin()
          return login.begin()
        },
      },
      onRefused: (reason) => void refusals.push(reason),
    })
    connecting.catch(() => {})
    await made.time.run(200)
    return connecting
  }
  return { ...made, connect, users, refusals, hooks }
}

t.test(
  'a client can authenticate with each SASL mechanism, and the server attributes its requests to the authenticated user',
  async (t) => {
    for (const mechanism of ['PLAIN', ...SCRAM]) {
      const { connect, users, settle } = await world()
      const peer = await connect(mechanism, 'alice', 'secret')
      peer.send(API_KEY.METADATA, { topics: null }).catch(() => {})
      await settle()
      t.same(users, ['alice'], mechanism)
      peer.close()
      await settle()
    }
  },
)

t.test('if authentication fails, the client calls onRefused and the attempt to connect fails with EAUTH', async (t) => {
  for (const mechanism of ['PLAIN', ...SCRAM]) {
    for (const [user, password] of [
      ['alice', 'wrong'],
      ['nobody', 'secret'],
    ] as const) {
      const { connect, users, refusals, settle, server } = await world()
      await t.rejects(connect(mechanism, user, password), {
        code: 'EAUTH',
        message: /^cannot authenticate to localhost:9092: .*Authentication failed/,
      })
      t.equal(refusals.length, 1)
      t.equal(users.length, 0)
      await settle()
      t.equal(server.connections.size, 0)
    }
  }
  const { connect } = await world({ mechanisms: ['PLAIN'] })
  const message = /SASL mechanism SCRAM-SHA-256 is not enabled; use PLAIN/
  await t.rejects(connect('SCRAM-SHA-256', 'alice', 'secret'), { code: 'EAUTH', message })
})

t.test(
  'a client authenticates again before its session expires, and holds back other requests during the re-authentication (KIP-368)',
  async (t) => {
    const { connect, users, settle, time, server, hooks } = await world({ maxReauthMs: 10_000 })
    const peer = await connect('SCRAM-SHA-256', 'alice', 'secret')
    hooks.onBegin = () => {
      for (let i = 0; i < 2; i++) peer.send(API_KEY.METADATA, { topics: null }).catch(() => {})
    }
    await time.run(5 * 8500)
    t.same(users, Array(10).fill('alice'))
    t.equal(server.connections.size, 1)
    peer.close()
    await settle()
  },
)

t.test('a SCRAM client rejects a server that does not know the password (RFC 5802)', (t) => {
  const exchange = (mechanism: ScramMechanism = 'SCRAM-SHA-256') => {
    const { answer } = saslClient({ mechanism, user: 'a,b=c', password: 'secret' }, random).begin()
    const first = answer(undefined)!.toString()
    return { answer, first, nonce: first.replace(/.*,r=/, '') }
  }
  t.match(exchange().first, /^n,,n=a=2Cb=3Dc,r=[0-9a-z]+$/)
  t.not(exchange().nonce, exchange().nonce)
  const challenge = (nonce: string, iterations = '4096') => Buffer.from(`r=${nonce},s=c2FsdA==,i=${iterations}`)
  const impostor = exchange()
  impostor.answer(challenge(`${impostor.nonce}x`))
  const signature = Buffer.from(`v=${Buffer.alloc(32).toString('base64')}`)
  t.throws(() => impostor.answer(signature), /did not prove/)
  for (const [nonce, iterations, message] of [
    [() => 'other', '4096', /invalid SCRAM challenge/],
    [(own: string) => own, '4096', /invalid SCRAM challenge/],
    [(own: string) => `${own}x`, '4095', /4095 iterations/],
    [(own: string) => `${own}x`, '100000000', /100000000 iterations/],
    [(own: string) => `${own}x`, '', /invalid SCRAM challenge/],
  ] as const) {
    const { answer, nonce: own } = exchange()
    t.throws(() => answer(challenge(nonce(own), iterations)), message)
  }
  t.end()
})
