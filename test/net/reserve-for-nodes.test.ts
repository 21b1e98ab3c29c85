import t from 'tap'
import { MAX_UNPROVEN, PROOF_MS, ReserveForNodes } from '../../src/net/reserve-for-nodes.ts'
import { memoryServer } from './harness.ts'

t.test('only nodes keep a reserved descriptor, and few clients hold one at a time', async (t) => {
  const s = await memoryServer()
  const reserve = new ReserveForNodes(s.time)
  const clients = []
  for (let i = 0; i < 30; i++) {
    clients.push(await s.connect())
    const connection = [...s.server.connections].at(-1)!
    reserve.add(connection)
    connection.isOfNode = i === 0 || i === 29
  }
  await s.settle()
  t.equal(s.server.connections.size, 1 + MAX_UNPROVEN)
  await s.time.run(PROOF_MS)
  t.same(
    clients.flatMap(({ closed }, i) => (closed ? [] : i)),
    [0, 29],
  )
})
