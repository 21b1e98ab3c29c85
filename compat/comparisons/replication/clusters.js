// Three brokers and one controller, of Odradek or of Apache Kafka, behind the same methods.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { freePortRow } from '../../../test/ports.ts'
import { programsOf } from '../../../test/soak/apache-kafka.ts'
import { SoakNode } from '../../../test/soak/nodes.ts'

const BROKERS = [1, 2, 3]
const CONTROLLER = 4
const HOST = '127.0.0.1'

export async function startOdradek() {
  // On a busy machine, no follower may leave an ISR before the clock is advanced, and no live broker may be fenced.
  const config = { 'replica.lag.time.max.ms': 600_000, 'broker.session.timeout.ms': 60_000 }
  const { node, clock } = await startCluster({
    controllers: 1,
    config: { ...config, 'offsets.topic.num.partitions': 1 },
  })
  return {
    ports: BROKERS.map((id) => node(id).port),
    node,
    skipLagTime: () => clock.advance('10m', { keepSessions: true }),
    outlastLagTime: () => clock.advance('15m', { keepSessions: true }),
  }
}

/** Apache Kafka cannot stall a follower, so its brokers reach each other through proxies that can turn a fetcher away. */
export async function startApacheKafka() {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-replication-'))
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }))
  const first = await freePortRow(3 * CONTROLLER)
  const portsOf = (id) => [0, 1, 2].map((at) => first + 3 * (id - 1) + at)
  const program = programsOf([...BROKERS, CONTROLLER])
  const fetchers = new Fetchers()
  const nodes = [...BROKERS, CONTROLLER].map((id) => {
    const [port, own, proxy] = portsOf(id)
    const role = id === CONTROLLER ? 'controller' : 'broker'
    const listeners = {
      controller: [`listeners=CONTROLLER://${HOST}:${port}`],
      broker: [
        `listeners=CLIENTS://${HOST}:${port},NODES://${HOST}:${own}`,
        `advertised.listeners=CLIENTS://${HOST}:${port},NODES://${HOST}:${proxy}`,
        'inter.broker.listener.name=NODES',
      ],
    }
    const properties = [
      `node.id=${id}`,
      `process.roles=${role}`,
      `controller.quorum.voters=${CONTROLLER}@${HOST}:${portsOf(CONTROLLER)[0]}`,
      'controller.listener.names=CONTROLLER',
      'listener.security.protocol.map=CLIENTS:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT',
      `log.dirs=${join(dir, String(id))}`,
      'group.initial.rebalance.delay.ms=0',
      'offsets.topic.num.partitions=1',
      'replica.lag.time.max.ms=60000',
      ...listeners[role],
    ]
    const file = join(dir, `${id}.properties`)
    writeFileSync(file, properties.join('\n'))
    if (role === 'broker') fetchers.proxy(proxy, own)
    return new SoakNode(id, [role], { host: HOST, port }, file, [], program(id))
  })
  await nodes.at(-1).start()
  await Promise.all(nodes.slice(0, -1).map((node) => node.start()))
  return {
    ports: BROKERS.map((id) => portsOf(id)[0]),
    node: (id) => ({
      isRunning: nodes[id - 1].isRunning,
      kill: () => nodes[id - 1].kill(),
      start: () => nodes[id - 1].start(),
      stall: async () => fetchers.stall(id),
      release: async () => fetchers.release(id),
    }),
    skipLagTime: async () => {},
    outlastLagTime: () => sleep(90_000),
  }
}

class Fetchers {
  #stalled = new Set()
  #brokerOf = new Map()

  /** The first request of a connection has the client id, which names the broker of a fetcher. */
  proxy(port, target) {
    const serve = (socket) =>
      socket
        .on('error', () => {})
        .once('data', (request) => {
          const id = Number(/broker-(\d)-fetcher/.exec(request.toString('latin1'))?.[1])
          if (this.#stalled.has(id)) return socket.destroy()
          this.#brokerOf.set(socket, id)
          const leader = connect(target, HOST).on('error', () => {})
          leader.on('close', () => socket.destroy()).write(request)
          socket
            .on('close', () => leader.destroy())
            .pipe(leader)
            .pipe(socket)
        })
    createServer(serve).listen(port, HOST)
  }

  stall(id) {
    this.#stalled.add(id)
    for (const [socket, brokerId] of this.#brokerOf) if (brokerId === id) socket.destroy()
  }

  release(id) {
    this.#stalled.delete(id)
  }
}
