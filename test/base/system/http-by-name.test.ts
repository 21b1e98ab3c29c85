import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import t, { type Test } from 'tap'
import { SLOW } from '../../../src/base/name-resolver.ts'
import { systemResolver } from '../../../src/base/system/names.ts'
import { readUrl } from '../../../src/base/system/read-url.ts'

/** The server is at 127.0.0.1. The resolver first gives a last address, where nothing listens. */
async function stage(t: Test, current: string) {
  const server = http.createServer((_, response) => response.end('new key')).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => void server.close())
  const answers = [{ addresses: ['::1'], problem: SLOW }]
  t.capture(systemResolver, 'resolve', async () => answers.shift() ?? { addresses: [current] })
  return new URL(`http://issuer.test:${(server.address() as net.AddressInfo).port}/keys`)
}

t.test('a request that the last address refuses goes to the new one', async (t) => {
  t.equal(`${await readUrl(await stage(t, '127.0.0.1'))}`, 'new key')
})

t.test('a request leaves a silent last address as soon as the name has another', async (t) => {
  const url = await stage(t, '127.0.0.1')
  t.capture(systemResolver, 'watch', (_host, _addresses, onMoved) => {
    queueMicrotask(onMoved)
    return { cancel: () => {} }
  })
  // The first socket never gets its address, so it neither connects nor fails.
  const { connect } = net.Socket.prototype
  let sockets = 0
  t.capture(net.Socket.prototype, 'connect', function (this: net.Socket, ...args: unknown[]) {
    const [[options]] = args as [[net.TcpNetConnectOpts]]
    const { lookup } = options
    if (sockets++ === 0) options.lookup = (host, hints) => lookup!(host, hints, () => {})
    return Reflect.apply(connect, this, args)
  } as never)
  t.same([`${await readUrl(url)}`, sockets], ['new key', 2])
})

t.test('a refusal stands if the name keeps its address', async (t) => {
  await t.rejects(readUrl(await stage(t, '::1')), /ECONNREFUSED|EADDRNOTAVAIL|ENETUNREACH|EAFNOSUPPORT/)
})
