import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { type Network, NetworkError } from '../../src/base/network.ts'
import type { Dispatch } from '../../src/base/request.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { loopTurn } from '../../src/base/system/time.ts'
import type { NetConfig } from '../../src/net/config.ts'
import type { ListenerSpec } from '../../src/net/listener.ts'
import { NetServer } from '../../src/net/server.ts'
import { ANONYMOUS } from '../../src/security/principal.ts'
import { withoutProc } from '../platform.ts'
import { until } from '../until.ts'
import { memoryServer, netConfigWith, RawClient, replyTo, smallRequest, specs } from './harness.ts'

const system = createSystem()

async function realServer(
  listeners: readonly ListenerSpec[],
  { config, dispatch, network }: { config?: Partial<NetConfig>; dispatch?: Dispatch; network?: Network } = {},
) {
  const server = new NetServer({
    system: { ...system, network: network ?? system.network },
    logger: silentLogger,
    config: netConfigWith(config),
    listeners,
    hostName: 'my-machine',
    principal: ANONYMOUS,
    dispatch: dispatch ?? ((request) => replyTo(request)),
    pipelined: (key) => key === API_KEY.PRODUCE,
  })
  await server.open()
  return server
}

async function connect(host: string, port: number): Promise<RawClient> {
  return new RawClient(await system.network.connect({ host, port }, { timeoutMs: 5000 }))
}

t.test(
  'a listener on localhost binds 127.0.0.1 and ::1 to the same port, even if its configured port is 0',
  async (t) => {
    const server = await realServer(specs('PLAINTEXT://localhost:0'))
    server.serve()
    const [listener] = server.listeners
    const { port } = listener!.advertised
    t.ok(port > 0)
    t.equal(listener!.advertised.host, 'localhost')
    t.equal(listener!.bound[0]?.host, '127.0.0.1')
    for (const { host, port: bound } of listener!.bound) {
      t.equal(bound, port)
      const client = await connect(host, bound)
      client.send(smallRequest(API_KEY.METADATA, 5))
      await until(() => client.answers.length === 1)
      client.socket.destroy()
    }
    await server.close()
  },
)

t.test('each listener has its own advertised address', async (t) => {
  const advertised = (name: string, host: string, port: number) => ({
    ...specs(`PLAINTEXT://127.0.0.1:0`)[0]!,
    name,
    advertised: { host, port },
  })
  const server = await realServer([
    advertised('INSIDE', 'broker', 29092),
    advertised('OUTSIDE', 'localhost', 0),
    { name: 'ALL', securityProtocol: 'PLAINTEXT', host: '', port: 0 },
  ])
  const outside = server.listeners[1]!
  const all = server.listeners[2]!
  t.same(server.advertised('INSIDE'), { host: 'broker', port: 29092 })
  t.same(server.advertised('OUTSIDE'), { host: 'localhost', port: outside.bound[0]?.port })
  t.same(server.advertised('ALL'), { host: 'my-machine', port: all.bound[0]?.port })
  t.equal(server.advertised('NONE'), undefined)
  await server.close()
})

t.test('each request is dispatched with the listener that accepted its connection', async (t) => {
  const seen: string[] = []
  const server = await realServer(
    ['A', 'B'].map((name) => ({ ...specs('PLAINTEXT://127.0.0.1:0')[0]!, name })),
    {
      dispatch: (request) => {
        seen.push(`${request.connection.listener} ${request.connection.remote.host}`)
        return replyTo(request)
      },
    },
  )
  server.serve()
  for (const { bound } of server.listeners) {
    const client = await connect('127.0.0.1', bound[0]!.port)
    client.send(smallRequest(API_KEY.METADATA, 1))
    await until(() => client.answers.length === 1)
    client.socket.destroy()
  }
  t.same(seen, ['A 127.0.0.1', 'B 127.0.0.1'])
  await server.close()
})

t.test('if a port is in use, the error names the program that uses it, and no listener stays open', async (t) => {
  const first = await realServer(specs('PLAINTEXT://127.0.0.1:0'))
  const { port } = first.listeners[0]!.advertised
  const listeners = [
    { ...specs('PLAINTEXT://127.0.0.1:0')[0]!, name: 'FREE' },
    { ...specs('PLAINTEXT://127.0.0.1:0')[0]!, port },
  ]
  let opened: NetServer | undefined
  const failure = await realServer(listeners).then(
    (server) => {
      opened = server
    },
    (error) => error,
  )
  t.equal(opened, undefined)
  t.type(failure, NetworkError)
  t.match(failure, { code: 'EADDRINUSE', message: new RegExp(`^port ${port} on 127.0.0.1 is in use by .*port 0`) })
  if (!withoutProc) t.match(failure.message, `(pid ${process.pid})`)
  await first.close()
})

t.test(
  'if a listener cannot open because of an unusable address or missing TLS settings, the error states the cause',
  async (t) => {
    const spec = specs('PLAINTEXT://127.0.0.1:0')[0]!
    const openFailing = (code: string, host: string) => {
      const listen = async () => {
        throw new NetworkError(code, `listen ${code}`)
      }
      return realServer([{ ...spec, host }], { network: { ...system.network, listen } })
    }
    await t.rejects(openFailing('EADDRNOTAVAIL', '203.0.113.1'), {
      message: 'listener PLAINTEXT: 203.0.113.1 is not an address of this machine',
    })
    await t.rejects(openFailing('ENOTFOUND', 'no-such-host.invalid'), {
      message: 'listener PLAINTEXT: the host name no-such-host.invalid cannot be resolved',
    })
    await t.rejects(openFailing('EINVAL', '127.0.0.1'), {
      message: 'listener PLAINTEXT cannot listen on 127.0.0.1:0: listen EINVAL',
    })
    await t.rejects(realServer([{ ...spec, securityProtocol: 'SSL' }]), { message: /lacks its TLS settings/ })
  },
)

t.test(
  'a listener on localhost:0 tries another port if the port that was assigned on 127.0.0.1 is already in use on ::1',
  async (t) => {
    const { system: memory } = await memoryServer()
    const taken = await memory.network.listen({ host: '::1', port: 49152 }, () => {})
    const server = new NetServer({
      system: memory,
      logger: silentLogger,
      config: netConfigWith(),
      listeners: specs('PLAINTEXT://localhost:0'),
      hostName: 'localhost',
      principal: ANONYMOUS,
      dispatch: (request) => replyTo(request),
      pipelined: () => false,
    })
    await server.open()
    t.equal(server.listeners[0]?.advertised.port, 49153)
    const free = await memory.network.listen({ host: '127.0.0.1', port: 49152 }, () => {})
    await Promise.all([taken.close(), free.close(), server.close()])
  },
)

t.test('the server binds its port in open(), but answers requests only after serve() is called', async (t) => {
  const server = await realServer(specs('PLAINTEXT://127.0.0.1:0'))
  const client = await connect('127.0.0.1', server.listeners[0]!.advertised.port)
  client.send(smallRequest(API_KEY.METADATA, 1))
  for (let i = 0; i < 20; i++) await loopTurn()
  t.equal(server.connections.size, 0)
  t.same(client.answers, [])
  server.serve()
  await until(() => client.answers.length === 1)
  client.socket.destroy()
  await server.close()
})

t.test('closing the server releases its port and closes all connections', async (t) => {
  const server = await realServer(specs('PLAINTEXT://127.0.0.1:0'), { dispatch: () => new Promise(() => {}) })
  server.serve()
  const { port } = server.listeners[0]!.advertised
  const clients = await Promise.all([0, 1, 2].map(() => connect('127.0.0.1', port)))
  clients[0]!.send(smallRequest(API_KEY.METADATA, 1))
  clients[1]!.send(smallRequest(API_KEY.PRODUCE, 1, 5000).subarray(0, 100))
  await until(() => server.connections.size === 3)
  await server.close()
  t.equal(server.connections.size, 0)
  await until(() => clients.every(({ closed }) => closed))
  const again = await realServer([{ ...specs('PLAINTEXT://127.0.0.1:0')[0]!, port }])
  await again.close()
})

t.test('on a real socket, the server answers pipelined requests in order, whatever their sizes', async (t) => {
  const server = await realServer(specs('PLAINTEXT://127.0.0.1:0'), {
    dispatch: async (request) => {
      await loopTurn()
      return replyTo(request, request.frame.length % 1000)
    },
  })
  server.serve()
  const client = await connect('127.0.0.1', server.listeners[0]!.advertised.port)
  const sizes = Array.from({ length: 300 }, (_, i) => (i % 37 === 0 ? 1_500_000 : (i * 131) % 4000))
  for (const [i, size] of sizes.entries())
    client.send(smallRequest(i % 5 === 0 ? API_KEY.METADATA : API_KEY.PRODUCE, i, size))
  await until(() => client.answers.length === sizes.length)
  t.same(client.answers, [...sizes.keys()])
  client.socket.destroy()
  await server.close()
})

t.test('the server stops reading from a real socket whose client does not read', async (t) => {
  let served = 0
  const server = await realServer(specs('PLAINTEXT://127.0.0.1:0'), {
    dispatch: (request) => {
      served++
      return replyTo(request, 1 << 20)
    },
  })
  server.serve()
  const client = await connect('127.0.0.1', server.listeners[0]!.advertised.port)
  client.socket.pause()
  const requests = 200
  for (let i = 0; i < requests; i++) client.send(smallRequest(API_KEY.METADATA, i))
  let before = -1
  while (before !== served) {
    before = served
    for (let i = 0; i < 50; i++) await loopTurn()
  }
  t.ok(served < requests / 2, `${served} of ${requests} started`)
  client.socket.resume()
  await until(() => client.answers.length === requests)
  client.socket.destroy()
  await server.close()
})

t.test('1,000 idle connections on real sockets use no buffers, and other connections are still served', async (t) => {
  const server = await realServer(specs('PLAINTEXT://127.0.0.1:0'), {
    config: { 'socket.listen.backlog.size': 2000 },
  })
  server.serve()
  const { port } = server.listeners[0]!.advertised
  const silent: RawClient[] = []
  for (let i = 0; i < 10; i++) {
    silent.push(...(await Promise.all(Array.from({ length: 100 }, () => connect('127.0.0.1', port)))))
  }
  await until(() => server.connections.size === 1000)
  t.equal(
    [...server.connections].reduce((sum, { bufferedBytes }) => sum + bufferedBytes, 0),
    0,
  )
  const client = await connect('127.0.0.1', port)
  client.send(smallRequest(API_KEY.METADATA, 1))
  await until(() => client.answers.length === 1)
  await server.close()
  await until(() => silent.every(({ closed }) => closed))
  t.equal(server.connections.size, 0)
})

t.test(
  '5,000 connections that announce a 100 MB request and then stall use little memory, and are closed when idle',
  async (t) => {
    const { system: memory, server, time, connect } = await memoryServer({ dispatch: (request) => replyTo(request) })
    const announced = Buffer.alloc(14)
    announced.writeInt32BE(100_000_000)
    const before = process.memoryUsage().arrayBuffers
    const sockets = await (async () => {
      const connecting = Array.from({ length: 5000 }, () =>
        memory.network.connect({ host: 'localhost', port: 9092 }, { timeoutMs: 1000 }),
      )
      await time.run(0)
      return Promise.all(connecting)
    })()
    for (const socket of sockets) socket.write([announced])
    await time.run(0)
    t.equal(server.connections.size, 5000)
    const held = [...server.connections].reduce((sum, { bufferedBytes }) => sum + bufferedBytes, 0)
    t.equal(held, 5000 * 10)
    const grown = process.memoryUsage().arrayBuffers - before
    t.ok(grown < 20_000_000, `${grown} bytes`)
    const client = await connect()
    client.send(smallRequest(API_KEY.METADATA, 1))
    await time.run(0)
    t.same(client.answers, [1], 'another client gets a response')
    await time.run(600_000)
    t.equal(server.connections.size, 0)
  },
)

t.test(
  'connections above max.connections.per.ip are closed, and max.connections.per.ip.overrides sets another limit for an address',
  async (t) => {
    const { server, connect, settle } = await memoryServer({ config: { 'max.connections.per.ip': 2 } })
    const clients = [await connect(), await connect(), await connect()]
    await settle()
    t.same(
      clients.map(({ closed }) => closed),
      [false, false, true],
    )
    clients[0]!.socket.destroy()
    await settle()
    const next = await connect()
    t.notOk(next.closed, 'a closed connection does not count')
    server.reconfigure(
      netConfigWith({ 'max.connections.per.ip': 2, 'max.connections.per.ip.overrides': 'localhost:3' }),
    )
    t.notOk((await connect()).closed)
    t.ok((await connect()).closed)
  },
)

t.test(
  'connections above max.connections are queued, and are closed if socket.listen.backlog.size connections are already queued',
  async (t) => {
    const { server, connect, settle, held } = await memoryServer({
      config: { 'max.connections': 2, 'socket.listen.backlog.size': 1 },
    })
    const [first, , third, fourth] = [await connect(), await connect(), await connect(), await connect()]
    await settle()
    t.equal(server.connections.size, 2)
    t.ok(fourth.closed)
    third.send(smallRequest(API_KEY.METADATA, 3))
    await settle()
    t.equal(held.length, 0)
    first.socket.destroy()
    await settle()
    t.equal(held.length, 1, 'the third connection is accepted')
  },
)

t.test('max.connections.per.ip also applies to connections that were queued because of max.connections', async (t) => {
  const limits = { 'max.connections': 1, 'max.connections.per.ip': 2 }
  const { server, connect, settle } = await memoryServer({ config: limits })
  const clients = [await connect(), await connect(), await connect()]
  server.reconfigure(netConfigWith({ ...limits, 'max.connections': 10 }))
  await settle()
  t.same(
    clients.map(({ closed }) => closed),
    [false, false, true],
  )
})

t.test('a flood of invalid connections does not cause a flood of log messages', async (t) => {
  const { connect, settle, warnings, time } = await memoryServer()
  const attack = async () => {
    for (let i = 0; i < 100; i++) {
      const client = await connect()
      client.send(Buffer.from('GET / HTTP/1.1'))
      await settle()
    }
  }
  await attack()
  t.equal(warnings.length, 20)
  t.match(warnings.at(-1), /suppressed/)
  await time.run(10_001)
  await attack()
  t.equal(warnings.length, 40)
})

t.test('long client ids and SASL mechanism names are shortened in log messages', async (t) => {
  const reason = `mechanism ${'x'.repeat(30_000)} is not enabled`
  const { connect, settle, logged } = await memoryServer({ dispatch: () => ({ kind: 'close', reason }) })
  const client = await connect()
  const request = smallRequest(API_KEY.METADATA, 1, 30_000).fill('c', 14)
  request.writeInt16BE(30_000, 12)
  client.send(request)
  await settle()
  t.equal(logged.length, 1)
  t.match(logged[0], /mechanism x+\.\.\..*c+\.\.\./)
  t.ok(logged[0]!.length < 1000)
})

t.test('the warning for an oversized request names the configuration key of the limit', async (t) => {
  const limits: [maxFrameBytes: number | undefined, warning: RegExp][] = [
    [100, /the limit is 100 \(sasl\.server\.max\.receive\.size\)/],
    [undefined, /the limit is 1000 \(socket\.request\.max\.bytes\)/],
  ]
  for (const [maxFrameBytes, warning] of limits) {
    const authenticator = () => ({ maxFrameBytes, takesToken: false, token: () => none, request: () => none })
    const { connect, settle, warnings } = await memoryServer({
      config: { 'socket.request.max.bytes': 1000 },
      authenticator,
    })
    const client = await connect()
    client.send(smallRequest(API_KEY.METADATA, 1, 1000))
    await settle()
    t.match(warnings, [warning])
  }
})

const none = { kind: 'none' } as const

t.test('a node that does not serve yet says so when it rejects a connection', async (t) => {
  const { connect, settle, warnings } = await memoryServer({
    serve: false,
    config: { 'socket.listen.backlog.size': 2 },
  })
  for (let i = 0; i < 3; i++) await connect()
  await settle()
  t.match(warnings, [/rejected: this node is not ready yet, and 2 connections already wait for it$/])
})
