import { execFileSync, spawnSync } from 'node:child_process'
import { hostname } from 'node:os'
import t, { type Test } from 'tap'
import { startBroker } from '../../../src/index.ts'
import { Program, ready, run } from '../../node/broker-process.ts'

const BRIDGE = '192.0.2.1'
const skip =
  spawnSync('unshare', ['--net', 'nsenter', '--net=/proc/self/ns/net', 'ip', 'link', 'add', 'type', 'veth']).status !==
    0 && 'needs the right to create a network namespace, nsenter and ip'

/** Writes to three partitions, reads as many records as it is told in a group, and prints the brokers' addresses. */
const CLIENT = `
const { Kafka } = require('kafkajs')
const [bootstrap, count] = process.argv.slice(1)
const kafka = new Kafka({ brokers: [bootstrap], logLevel: 0 })
const [admin, producer, consumer] = [kafka.admin(), kafka.producer(), kafka.consumer({ groupId: bootstrap })]
async function use() {
  for (const client of [admin, producer, consumer]) await client.connect()
  await producer.send({ topic: 'orders', messages: [0, 1, 2].map((partition) => ({ partition, value: bootstrap })) })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  let read = 0
  await new Promise((resolve) => consumer.run({ eachMessage: async () => ++read === Number(count) && resolve() }))
  console.log((await admin.describeCluster()).brokers.map(({ host, port }) => host + ':' + port).join())
  process.exit()
}
use()
`

/** Returns the command prefixes for two new network namespaces, which are connected as a host and its container are. */
async function hostAndContainer(t: Test): Promise<{ host: string[]; container: string[] }> {
  const holders = [0, 1].map(() => new Program({ command: ['unshare', '--net', 'sh', '-c', 'echo made && exec cat'] }))
  t.teardown(() => Promise.all(holders.map((holder) => holder.kill())))
  await Promise.all(holders.map((holder) => holder.waitFor('its namespace', ({ stdout }) => stdout !== '')))
  const [host, container] = holders.map(({ child }) => ['nsenter', `--net=/proc/${child.pid}/ns/net`])
  const ip = ([, namespace]: string[], ...lines: string[]) =>
    execFileSync('nsenter', [namespace!, 'ip', '-batch', '-'], { input: `${lines.join('\n')}\n` })
  const up = (address: string) => [`addr add ${address}/24 dev eth0`, 'link set eth0 up', 'link set lo up']
  ip(host!, `link add eth0 type veth peer name eth0 netns ${holders[1]!.child.pid}`, ...up(BRIDGE))
  ip(container!, ...up('192.0.2.2'))
  return { host: host!, container: container! }
}

for (const brokers of [1, 3]) {
  t.test(
    `with --host 0.0.0.0, clients in a container and on the host use ${brokers} broker(s)`,
    { skip },
    async (t) => {
      const { host, container } = await hostAndContainer(t)
      const args = ['--host', '0.0.0.0', '--topic', 'orders:3', ...(brokers > 1 ? ['--brokers', String(brokers)] : [])]
      const { program } = await ready(new Program({ prefix: host, args }))
      t.teardown(() => program.kill())
      const use = (prefix: string[], address: string, count: number) =>
        run(['-e', CLIENT, `${address}:9092`, String(count)], { prefix, command: [process.execPath] })
      const printed = (address: string) => `${Array.from({ length: brokers }, (_, at) => `${address}:${9092 + at}`)}\n`
      t.has(await use(container, BRIDGE, 3), { code: 0, stdout: printed(BRIDGE) })
      t.has(await use(host, 'localhost', 6), { code: 0, stdout: printed('127.0.0.1') })
    },
  )
}

t.test('a listener on all interfaces keeps its address where another one could be wrong', async (t) => {
  const advertisedWith = async (options: Parameters<typeof startBroker>[0]) => {
    const broker = await startBroker(options)
    await broker.stop()
    return broker.bootstrapServers.replace(/:\d+$/, '')
  }
  const host = '0.0.0.0'
  t.equal(await advertisedWith({ host }), '127.0.0.1')
  t.equal(await advertisedWith({ host, profile: 'production' }), hostname())
  t.equal(await advertisedWith({ host, tls: true }), hostname(), 'a certificate may have only that name')
  t.equal(await advertisedWith({ host, config: { 'advertised.listeners': 'PLAINTEXT://:0' } }), hostname())
  const joinable = { listeners: 'PLAINTEXT://:0,CONTROLLER://localhost:0', 'controller.listener.names': 'CONTROLLER' }
  t.equal(await advertisedWith({ config: joinable }), hostname(), 'nodes on other machines could join')
})
