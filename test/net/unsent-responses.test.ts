import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { STALLED_MS, UnsentResponses } from '../../src/net/unsent-responses.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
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
    t.equal(s.server.heldBytes, 1_000_008, 'its memory counts whole')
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
    t.equal(s.server.heldBytes, 0)
    t.equal(s.server.unsentBytes, 0)
  },
)

t.test('clients that read nothing are disconnected, the oldest first, and only while memory is short', async (t) => {
  const time = new ManualTime()
  const unsent = new UnsentResponses(time, () => 100)
  const abandoned: number[] = []
  const clients = Array.from({ length: 10 }, (_, i) => ({ sendProgress: 0, abandon: () => abandoned.push(i) }))
  for (const client of clients.slice(0, 7)) unsent.hold(client, 10)
  await time.run(10 * STALLED_MS)
  for (const client of clients.slice(7)) unsent.hold(client, 10)
  await time.run(STALLED_MS - 1)
  t.same(abandoned, [])
  clients[0]!.sendProgress++
  await time.run(10 * STALLED_MS)
  t.same([abandoned, unsent.heldBytes, time.pending], [[1, 2, 3], 70, 0])
})
