import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { memoryServer, replyTo, smallRequest } from './harness.ts'

t.test(
  'unsentBytes includes the bytes of a response until the client has read the response or has disconnected',
  async (t) => {
    const s = await memoryServer({ dispatch: (request) => replyTo(request, 1_000_000) })
    const reader = await s.connect()
    const silent = await s.connect()
    silent.socket.pause()
    for (const client of [reader, silent]) client.send(smallRequest(API_KEY.FETCH, 1))
    await s.settle()
    t.equal(reader.answers.length, 1)
    t.ok(s.server.unsentBytes > 0 && s.server.unsentBytes < 1_100_000, `${s.server.unsentBytes} bytes of one response`)
    silent.socket.destroy()
    await s.settle()
    t.equal(s.server.unsentBytes, 0)

    const late = await s.connect()
    late.socket.pause()
    late.send(smallRequest(API_KEY.FETCH, 1))
    await s.settle()
    t.ok(s.server.unsentBytes > 0)
    late.socket.resume()
    await s.settle()
    t.equal(late.answers.length, 1)
    t.equal(s.server.unsentBytes, 0)
  },
)
