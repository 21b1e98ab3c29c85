import { readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { Program, run } from '../../node/broker-process.ts'
import { until } from '../../until.ts'
import { runCommand } from './command.ts'

t.test('reassign start succeeds only if its goal holds', async (t) => {
  const plan = join(t.testdir(), 'plan.json')
  const cluster = await startCluster({
    brokers: 3,
    controllers: 1,
    topics: { one: { partitions: 1, replicationFactor: 1 }, all: { partitions: 1, replicationFactor: 3 } },
    config: { 'odradek.rebalance.enable': false },
  })
  t.teardown(() => cluster.stop())
  const argsOf = (line: string, ...more: string[]) => [
    ...line.split(' '),
    ...more,
    '-b',
    cluster.node(1).bootstrapServers,
  ]
  const odradek = (line: string, ...more: string[]) => runCommand(argsOf(line, ...more))
  const shown = async (line: string) => (await odradek(line)).stdout
  const moving = () => until(async () => (await shown('reassign status')).includes('one'))
  const idle = () => until(async () => (await shown('reassign status')).startsWith('No '))
  const throttles = async () => (await shown('configs describe topic one')) + (await shown('configs describe broker 3'))
  const DRAIN = 'reassign start --drain 3 --topic one'
  writeFileSync(plan, JSON.stringify({ partitions: [{ topic: 'one', partition: 0, replicas: [3] }] }))
  await runCommand(argsOf('produce one'), 'a record\n')
  const stall = async () => {
    await odradek('reassign start --file', plan)
    for (const id of [1, 2]) await cluster.node(id).stall()
  }
  const release = () => Promise.all([1, 2].map((id) => cluster.node(id).release()))
  const interrupt = async () => {
    await stall()
    const program = new Program({ args: argsOf(`${DRAIN} --throttle 1000000`) })
    await moving()
    program.signal('SIGINT')
    await program.exited
    return program.stderr
  }

  await t.test('a drain that is cancelled elsewhere fails', async (t) => {
    await stall()
    const drain = odradek(`${DRAIN} --throttle 1000000`)
    await moving()
    await odradek('reassign cancel')
    await release()
    t.match(await drain, { code: 1, stderr: /one-0 was cancelled or replaced/ })
    t.notMatch(await throttles(), /throttled/)
  })

  await t.test('a repeated drain waits for the moves of an interrupted one, and removes their throttles', async (t) => {
    t.match(await interrupt(), /their throttles stay.*reassign cancel/)
    const drain = odradek(`${DRAIN} --throttle 2000000`)
    await until(async () => (await throttles()).includes('rate=2000000'))
    await release()
    t.match(await drain, { code: 0, stdout: '1 partitions reassigned.\n' })
    t.notMatch(await throttles(), /throttled/)
  })

  await t.test('a repeated plan file gives its throttle to the moves that run', async (t) => {
    await stall()
    const away = join(dirname(plan), 'away.json')
    writeFileSync(away, JSON.stringify({ partitions: [{ topic: 'one', partition: 0, replicas: [2] }] }))
    await odradek('reassign start --no-wait --file', away)
    await moving()
    const repeated = odradek('reassign start --throttle 3000000 --file', away)
    await until(async () => (await throttles()).includes('rate=3000000'))
    t.match(await throttles(), /follower.replication.throttled.replicas=0:2/)
    await release()
    t.match(await repeated, { code: 0, stdout: '1 partitions reassigned.\n', stderr: /^$/ })
    t.notMatch(await throttles(), /throttled/)
  })

  await t.test('a move that stops acks=all says so first, and the command that it prints prevents that', async (t) => {
    await odradek('configs alter topic one --add-config min.insync.replicas=2')
    await until(async () => (await shown('configs describe topic one')).includes('min.insync.replicas=2'))
    const PAUSED = /topic one refuses writes with acks=all to 1 partition .*: odradek (configs alter .*=1) -b/
    t.match(await odradek('reassign plan --drain 2 --topic one'), { code: 0, stderr: PAUSED })
    t.match(await odradek('topics alter one --replication-factor 2'), { code: 0, stderr: PAUSED })
    t.match(await odradek('topics alter one --replication-factor 3'), { code: 0, stderr: /^$/ }, 'two replicas suffice')
    t.match(await odradek('topics alter one --replication-factor 1'), { code: 0, stderr: /^$/ }, 'nothing is copied')
    await odradek('reassign start --file', plan)
    for (const id of [1, 2]) await cluster.node(id).stall()
    const { stderr } = await odradek(`${DRAIN} --no-wait`)
    await moving()
    const write = () => runCommand(argsOf('produce one --timeout 500'), 'another record\n')
    t.match(await write(), { code: 1, stderr: /NOT_ENOUGH_REPLICAS/ })
    await odradek(PAUSED.exec(stderr)![1]!)
    await until(async () => (await write()).code === 0)
    await release()
    await idle()
    await odradek('configs alter topic one --delete-config min.insync.replicas')
  })

  await t.test('cancel removes the throttles that start has left, and doctor names the others', async (t) => {
    await interrupt()
    await release()
    await idle()
    await odradek('configs alter topic all --add-config leader.replication.throttled.replicas=*')
    const { notes } = JSON.parse((await run(argsOf('doctor --json'))).stdout)
    t.match(notes, [/topic all --delete-config leader.replication.throttled.replicas/, /reassign cancel --topic one/])
    t.match(await odradek('reassign cancel'), {
      code: 0,
      stdout: /Removed the throttles of one/,
      stderr: /of all stay/,
    })
    t.notMatch(await throttles(), /throttled/)
    t.match(await shown('configs describe topic all'), /throttled/)
  })

  await t.test('a rate that an operator has set is back after a throttled move', async (t) => {
    await odradek('configs alter broker 3 --add-config leader.replication.throttled.rate=777777')
    t.match(await odradek('reassign start --throttle 1000000 --file', plan), { code: 0 })
    t.same((await throttles()).match(/^ {2}\S+/gm), ['  leader.replication.throttled.rate=777777'])
  })

  await t.test('ok-to-stop tells by its exit code whether a broker is still needed', async (t) => {
    const [no, accepted] = await Promise.all(
      ['--wait', '--accept-unavoidable --json --wait'].map((flags) => run(argsOf(`cluster ok-to-stop 3 ${flags}`))),
    )
    t.match(no, { code: 2, stdout: /Topic one, partition 0: no leader\.\n\nIt is not ok to stop node 3/ })
    t.match([accepted!.code, JSON.parse(accepted!.stdout)], [0, { ok: true, unavoidable: [{ topic: 'one' }] }])
  })

  await t.test('a drain without enough other brokers moves what it can, and fails', async (t) => {
    for (const flag of ['--wait', '--no-wait'])
      t.match(await odradek(`reassign start --drain 3 ${flag}`), {
        code: 1,
        stderr: /too few other brokers.* They are all-0\./,
      })
    t.notMatch(await shown('topics describe one'), /Replicas: 3/)
  })
})

t.test('reassign moves replicas between the directories of a broker', async (t) => {
  const home = t.testdir()
  const [first, second, plan] = [join(home, 'first'), join(home, 'second'), join(home, 'plan.json')]
  const broker = await startBroker({ topics: { t: { partitions: 2 } }, config: { 'log.dirs': `${first},${second}` } })
  const odradek = (...args: string[]) => runCommand([...args, '-b', broker.bootstrapServers], 'a record\n')
  const held = (dir: string) =>
    readdirSync(dir)
      .filter((name) => /^t-\d$/.test(name))
      .sort()
  const follow = (...dirs: string[]) => {
    const partitions = [0, 1].map((partition) => ({ topic: 't', partition, replicas: [1], log_dirs: dirs }))
    writeFileSync(plan, JSON.stringify({ partitions }))
    return odradek('reassign', 'start', '--file', plan)
  }
  const drain = (dir: string, ...more: string[]) =>
    odradek('reassign', 'start', '--topic', 't', '--drain-dir', `1:${dir}`, ...more)
  await odradek('produce', 't')
  t.match(await follow(`${second}/`), { code: 0 })
  t.same(held(second), ['t-0', 't-1'])
  t.match(await follow('any', 'any'), { code: 0 })
  t.match(await follow(first, 'any'), { code: 1, stderr: /"log_dirs" must be a list with a path or "any" for each/ })
  t.match(await follow(home), { code: 1, stderr: /Broker 1 has no online log directory/ })
  t.match(await drain(first, '--drain-dir', `1:${second}`), { code: 1, stderr: /no other log directory/ })
  t.match(await drain(second), { code: 0, stdout: '2 replicas moved.\n' })
  t.same(held(first), ['t-0', 't-1'])
  t.match(await odradek('consume', 't', '--exit'), { stdout: 'a record\n' })

  await runCommand(
    ['produce', 't', '--partition', '0', '-b', broker.bootstrapServers],
    `${'x'.repeat(500_000)}\n`.repeat(30),
  )
  await odradek('configs', 'alter', 'broker', '1', '--add-config', 'replica.alter.log.dirs.io.max.bytes.per.second=1')
  const slow = drain(first)
  await until(async () => /\nt +0 +1 /.test((await odradek('reassign', 'status')).stdout))
  const asApacheKafka = broker.faults.error('AlterReplicaLogDirs', 'INVALID_REPLICA_ASSIGNMENT')
  t.match(await odradek('reassign', 'cancel'), { code: 1, stderr: /first of broker 1 go on.*out of cordoned.log.dirs/ })
  asApacheKafka.remove()
  await odradek('reassign', 'cancel')
  t.match(await slow, { code: 1, stderr: /Not arrived: t-0/ })
  await broker.stop()
})

t.test('a drain fails if ACLs hide a topic of the broker from the user', async (t) => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
    'odradek.rebalance.enable': false,
  }
  const topics = { hidden: { partitions: 2, replicationFactor: 1 } }
  const cluster = await startCluster({ brokers: 2, controllers: 1, topics, config })
  t.teardown(() => cluster.stop())
  const odradek = (line: string) => runCommand([...line.split(' '), '-b', cluster.node(1).bootstrapServers])
  const allow = (user: string) => odradek(`acls add --allow-principal User:${user} --operation Describe --topic hidden`)
  await allow('other')
  t.match(await odradek('reassign start --drain 2'), {
    code: 1,
    stderr: /1 replica of topics that this user cannot see/,
  })
  const fault = cluster.faults.error('DescribeLogDirs', 'UNKNOWN_SERVER_ERROR')
  t.match(await odradek('reassign start --drain 2'), { code: 1, stderr: /Log directories/ }, 'or if it cannot tell')
  fault.remove()
  await allow('ANONYMOUS')
  t.match(await odradek('reassign start --drain 2'), { code: 0 })

  await cluster.node(2).stop()
  t.match(await odradek('reassign start --drain 2'), { code: 0 }, 'a broker that is down')
  await odradek('acls add --deny-principal User:ANONYMOUS --operation Describe --topic hidden')
  t.match(await odradek('reassign start --drain 2'), { code: 1, stderr: /Broker 2 is down, and may still have/ })
})
