import { once } from 'node:events'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { alterConfigs } from '../../../src/tools/client/configs.ts'
import { ShareConsumer } from '../../../src/tools/client/share-consumer.ts'
import { Program } from '../../node/broker-process.ts'
import { valuesOf } from '../../tools/controls/setup.ts'
import { connect } from '../../tools/findings/setup.ts'
import { eventually, until } from '../../until.ts'

const NODES = [1, 2, 3]
const CONFIG = { 'connections.max.idle.ms': 2000, 'share.coordinator.state.topic.num.partitions': 1 }
const PLAN = { version: 1, partitions: [{ topic: 'still', partition: 0, replicas: [3, 2] }] }

const linesOf = ({ stdout }: Program): string[] => stdout.split('\n').slice(0, -1)

async function createShareGroup(t: Test, port: number, group: string): Promise<void> {
  const client = await connect(t, port)
  const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
  await alterConfigs(client, [{ resourceType: RESOURCE.GROUP, resourceName: group, configs }])
  const member = new ShareConsumer(client, group, ['a'])
  await member.poll(
    () => 1,
    async () => 0,
  )
  await member.leave()
}

t.test('each long-lived command outlasts a rolling restart, a killed leader and an idle timeout', async (t) => {
  const topics = { a: { partitions: 3, replicationFactor: 3 }, still: { replicationFactor: 3 } }
  await using cluster = await startCluster({ topics, config: CONFIG })
  const { faults } = cluster
  const portOf = (id: number) => Number(cluster.node(id).bootstrapServers.split(':').at(-1))
  const home = t.testdir({ 'plan.json': JSON.stringify(PLAN) })
  await cluster.produce('still', [{ value: 'dumped' }])
  await createShareGroup(t, portOf(1), 'share')

  // Each command is given one address, and must learn the others.
  const launch = (line: string) => {
    const args = [...line.split(' '), '--bootstrap-server', cluster.node(1).bootstrapServers]
    const program = new Program({ args, cwd: home })
    t.teardown(() => program.kill())
    return program
  }
  // These faults keep the dump and the reassignment from ending early.
  const holds = [
    faults.error('Fetch', 'NOT_LEADER_OR_FOLLOWER', { clientId: 'odradek-dump' }),
    faults.error('ListPartitionReassignments', 'NOT_CONTROLLER', { clientId: 'odradek-cli' }),
  ]
  const jobs = ['dump --topic still -o dump --timeout 5m', 'reassign start --file plan.json --timeout 5m'].map(launch)
  const producers = ['produce a', 'kafka-console-producer --topic a --timeout 0'].map(launch)
  const consumers = ['consume a', 'consume a --group g', 'kafka-console-consumer --topic a'].map((line) =>
    launch(`${line} --from-beginning`),
  )
  const sharer = launch('consume a --group share')
  const web = launch('console --port 0')

  const written: string[] = []
  const write = () => {
    for (const { child } of producers) {
      written.push(`line ${written.length}`)
      child.stdin!.write(`${written.at(-1)}\n`)
    }
  }
  const allPrinted = () =>
    until(() => {
      const ended = [...jobs, ...producers, ...consumers, sharer, web].find(({ exit }) => exit)
      if (ended) throw new Error(`${ended.child.spawnargs.slice(2).join(' ')} has ended: ${ended.stderr}`)
      return [...consumers, sharer].every((one) => new Set(linesOf(one)).size === written.length)
    })
  const [url] = await web.waitFor('its address', ({ stdout }) => /http:\S+/.exec(stdout))
  const consoleAnswers = () =>
    eventually(
      () => fetch(new URL('/api/topics', url)),
      ({ ok }) => ok,
    )
  const admin = await connect(t, portOf(1))
  const allInSync = () =>
    eventually(
      () => admin.topics(null),
      (all) => all.flatMap((one) => one.partitions).every((one) => one.isrNodes.length === one.replicaNodes.length),
    )
  write()
  await Promise.all([allPrinted(), consoleAnswers(), ...holds.map((hold) => hold.hit())])

  const firstLook = faults.delay('OffsetFetch', 1, { clientId: 'odradek-doctor' }).hit()
  const doctor = launch('doctor --json --watch 8s')
  await firstLook

  const writing = setInterval(write, 50).unref()
  for (const id of NODES) {
    await cluster.node(id).stop()
    await cluster.node(id).start()
    await allInSync()
  }

  // The leader dies with batches that it has stored, but of which the producers have no confirmation.
  for (const partition of [0, 1, 2]) await cluster.moveLeader('a', partition, 1)
  const unconfirmed = ['odradek-cli', 'console-producer'].map((clientId) =>
    faults.disconnect('Produce', { clientId, handled: true }),
  )
  await Promise.all(unconfirmed.map((fault) => fault.hit(2)))
  await cluster.node(1).kill()
  for (const fault of unconfirmed) fault.remove()
  clearInterval(writing)
  await allPrinted()

  // The producers' connections have been idle for longer than these.
  await Promise.all([2, 3].map((id) => once(createConnection(portOf(id), '127.0.0.1').resume(), 'close')))
  write()
  await Promise.all([allPrinted(), consoleAnswers()])

  for (const { child } of producers) child.stdin!.end()
  for (const hold of holds) hold.remove()
  for (const program of [...producers, ...jobs]) t.equal((await program.exited).code, 0, program.stderr)
  t.not((await doctor.exited).code, 1, doctor.stderr)
  t.match(JSON.parse(doctor.stdout), { findings: Array }, 'doctor reports its second look')
  written.sort()
  t.same(valuesOf(await cluster.messages('a')).sort(), written, 'every line is stored once')
  for (const consumer of consumers) t.same(linesOf(consumer).sort(), written, 'every record is printed once')
  t.same([...new Set(linesOf(sharer))].sort(), written, 'a share group delivers every record at least once')
  t.same((await admin.topics(['still']))[0]!.partitions[0]!.replicaNodes, [3, 2])
  await using restored = await startBroker({ load: join(home, 'dump') })
  t.same(valuesOf(await restored.messages('still')), ['dumped'])
})
