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

t.test('a flood of clients does not displace a connection from the address of a node', async (t) => {
  const reserve = new ReserveForNodes((await memoryServer()).time)
  const closed = new Set<string>()
  reserve.noteNodeAt('node')
  for (const host of ['node', ...Array(100).fill('client')])
    reserve.add({ remote: { host }, whenClosed() {}, destroy: () => closed.add(host) } as never)
  t.same([...closed], ['client'])
})
