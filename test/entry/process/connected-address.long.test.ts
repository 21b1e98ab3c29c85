import { execFileSync, spawnSync } from 'node:child_process'
import { hostname } from 'node:os'
import t, { type Test } from 'tap'
import { startBroker } from '../../../src/index.ts'
import { Program, ready, run } from '../../node/broker-process.ts'

const BRIDGE = '192.0.2.1'
const OUTER = '198.51.100.1'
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

/** Returns the command prefix for a new network namespace. */
async function namespace(t: Test): Promise<string[]> {
  const holder = new Program({ command: ['unshare', '--net', 'sh', '-c', 'echo made && exec cat'] })
  t.teardown(() => holder.kill())
  await holder.waitFor('its namespace', ({ stdout }) => stdout !== '')
  return ['nsenter', '--net', '--target', String(holder.child.pid)]
}

type End = readonly [prefix: string[], address: string]

function connect(device: string, one: End, other: End): void {
  const ip = (prefix: string[], ...lines: string[]) =>
    execFileSync('nsenter', [...prefix.slice(1), 'ip', '-batch', '-'], { input: `${lines.join('\n')}\n` })
  ip(one[0], `link add ${device} type veth peer name ${device} netns ${other[0].at(-1)}`)
  for (const [prefix, address] of [one, other])
    ip(prefix, `addr add ${address}/24 dev ${device}`, `link set ${device} up`, 'link set lo up')
}

async function hostAndContainer(t: Test): Promise<{ host: string[]; container: string[] }> {
  const [host, container] = await Promise.all([namespace(t), namespace(t)])
  connect('eth0', [host, BRIDGE], [container, '192.0.2.2'])
  return { host, container }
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

/** Maps port 9092 of the host to the container, as the port mapping of a VM does. */
const MAPPING = `
const net = require('node:net')
net.createServer((outer) => {
  const inner = net.connect(9092, '192.0.2.2')
  require('node:stream').pipeline(outer, inner, outer, () => {})
}).listen(9092, '${OUTER}', () => console.log('mapped'))
`
/** Stands for an entry of the machine's name in the client's /etc/hosts. */
const RESOLVER = `
const dns = require('node:dns'), { lookup } = dns
dns.lookup = (name, ...rest) => lookup(name === '${hostname()}' ? '${OUTER}' : name, ...rest)
`

t.test('behind a port mapping, the log names the key with which clients reach the broker', { skip }, async (t) => {
  const { host, container } = await hostAndContainer(t)
  const outside = await namespace(t)
  connect('eth1', [host, OUTER], [outside, '198.51.100.2'])
  const mapping = new Program({ prefix: host, command: [process.execPath, '-e', MAPPING] })
  t.teardown(() => mapping.kill())
  await mapping.waitFor('its port', ({ stdout }) => stdout !== '')
  const address = `${hostname()}:9092`
  const startBoth = async (...flags: string[]) => {
    const broker = new Program({ prefix: container, args: ['--host', '0.0.0.0', '--topic', 'orders:3', ...flags] })
    t.teardown(() => broker.kill())
    await ready(broker)
    const client = new Program({ prefix: outside, command: [process.execPath, '-e', RESOLVER + CLIENT, address, '3'] })
    t.teardown(() => client.kill())
    return { broker, client }
  }
  const first = await startBoth()
  const advice = /clients on 192.0.2.1 are sent to 192.0.2.2.*port mapping, set (\S+)/
  const setting = await first.broker.waitFor('its advice', ({ stdout, stderr }) => advice.exec(stdout + stderr)?.[1])
  await Promise.all([first.client.kill(), first.broker.kill()])
  const { client } = await startBoth('--set', setting)
  t.equal(await client.waitFor('its records', ({ stdout }) => stdout !== '' && stdout), `${address}\n`)
})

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
