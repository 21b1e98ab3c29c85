import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { freePorts, Nodes } from '../../soak/nodes.ts'
import { until } from '../../until.ts'
import { runCommand } from './command.ts'

/** Accepts connections and never answers, like a frozen process. Returns a function that frees the port. */
async function hangAt(port: number): Promise<() => Promise<unknown>> {
  const sockets: Socket[] = []
  const server = createServer((socket) => sockets.push(socket.on('error', () => {})))
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return () => {
    for (const socket of sockets) socket.destroy()
    return once(server.close(), 'close')
  }
}

t.test(
  'without a quorum, commands say so and print what is known, and a change waits for the next controller',
  async (t) => {
    const cluster = await startCluster({ topics: { orders: 1 } })
    t.teardown(() => cluster.stop())
    // A command that only gave up after a third of its time limit would outlast the test.
    const run = (...args: string[]) =>
      runCommand([...args, '-b', `127.0.0.1:${cluster.node(3).port}`, '--timeout', '2h'])
    // A survivor that leads the quorum would answer for a few more seconds.
    await Promise.all([1, 2].map((id) => cluster.node(id).kill()))
    await until(async () => (await run('quorum', 'status')).code === 1)
    const creation = run('topics', 'create', 'later', '--replication-factor', '1')
    const stderr = /no active controller: voters 1, 2 are down/
    const [status, topics, brokers] = await Promise.all([
      run('quorum', 'status'),
      run('topics', 'describe', '--under-replicated'),
      run('cluster'),
    ])
    t.match(status, { code: 1, stderr, stdout: /LeaderId: +none\n.*\nDown: +\[{"id": 1}, {"id": 2}]/ })
    t.match(topics, { code: 1, stderr, stdout: /Topic: orders\tPartition: 0.*NotAnswering: [12],[12]/ })
    t.match(brokers, { code: 1, stderr, stdout: /Controller: none.* down\n.* down\n.* active\n/s })
    const asJson = async (...args: string[]) => JSON.parse((await run(...args, '--json')).stdout)
    t.match(
      await Promise.all([
        asJson('quorum', 'status'),
        asJson('quorum', 'replication'),
        asJson('topics', 'describe'),
        asJson('cluster'),
      ]),
      [
        { leaderId: null, down: [1, 2] },
        { leaderId: null },
        [{ partitions: [{ notAnswering: { length: 2 } }] }],
        { controller: null },
      ],
    )
    t.match(await run('groups', 'list'), { code: 1, stderr })
    const frozen = await Promise.all([1, 2].map((id) => hangAt(cluster.node(id).port)))
    t.match(await run('quorum', 'status'), { code: 1, stdout: /NotAnswering: +\[{"id": 1}, {"id": 2}]/ })
    await Promise.all(frozen.map((free) => free()))
    await Promise.all([1, 2].map((id) => cluster.node(id).start()))
    t.match(await creation, { code: 0 })
  },
)

for (const isAdvertised of [true, false]) {
  t.test(
    `a broker without a vote says that its only controller is gone, ${isAdvertised ? 'at' : 'also apart from'} its advertised address`,
    async (t) => {
      const random = new SeededRandom(process.pid)
      const [unused] = await freePorts(random, 1)
      const nodes = await Nodes.start({
        random,
        roles: [['broker', 'controller'], ['broker']],
        config: isAdvertised ? {} : { 'advertised.listeners': `PLAINTEXT://127.0.0.1:${unused}` },
      })
      t.teardown(() => {
        nodes.end()
        nodes.remove()
      })
      await nodes.node(1).kill()
      const run = (...args: string[]) => runCommand([...args, '-b', nodes.bootstrap[1]!, '--timeout', '12s'])
      for (const result of await Promise.all([run('quorum', 'status'), run('cluster')]))
        t.match(result, { code: 1, stderr: /no active controller/, stdout: /none/ })
    },
  )
}
