import { existsSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { livePaths } from '../../live-paths.ts'
import { Program, ready, run } from '../../node/broker-process.ts'
import { maybeFormat } from '../../node/first-start.ts'
import { withoutSignals } from '../../platform.ts'
import { freePortRow } from '../../ports.ts'
import { start } from '../../tools/controls/setup.ts'
import {
  batchAt,
  groupAt,
  makeDump,
  pathsOf,
  positionsOf,
  rangesOf,
  schemaAt,
  withAdmin,
} from '../../tools/dump/setup.ts'
import { until } from '../../until.ts'

const CONTROLLER = `127.0.0.1:${await freePortRow(1)}`
const SETTINGS = {
  'controller.quorum.voters': `1@${CONTROLLER}`,
  'controller.listener.names': 'CONTROLLER',
  listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${CONTROLLER}`,
  'broker.heartbeat.interval.ms': '100',
  'default.replication.factor': '2',
  'offsets.topic.num.partitions': '3',
}
const LAYOUTS = {
  'one broker': ['--port', '0'],
  '--brokers 3': ['--port', '0', '--brokers', '3'],
  '--processes 3': ['--processes', '3', ...Object.entries(SETTINGS).flatMap((setting) => ['-c', setting.join('=')])],
}

/** Returns the arguments of a start on a new directory. A sole voter in production needs a format first. */
function firstStart(dir: string, flags: string[]): string[] {
  const settings = flags.flatMap((flag, at) => (flags[at - 1] === '-c' ? [flag.split('=')] : []))
  maybeFormat({ dataDir: flags.includes('--processes') ? `${dir}/node-1` : dir, flags: Object.fromEntries(settings) })
  return ['start', '-d', dir, ...flags]
}

const OFFSETS = Array.from({ length: 100 }, (_, i) => 10 * (i + 1))
const GROUPS = ['a', 'b', 'c', 'd', 'e', 'f']

const path = pathsOf(t)
const batches = OFFSETS.map((offset) => batchAt([offset], { padding: 200_000 }))
const load = makeDump(
  path('dump'),
  [{ name: 'orders', configs: { 'cleanup.policy': 'compact' }, partitions: [batches, batches, batches] }],
  { groups: GROUPS.map((groupId) => groupAt(groupId, 'orders', 500)), schemas: [schemaAt(1, 'orders-value')] },
)

for (const [layout, flags] of Object.entries(LAYOUTS)) {
  t.test(
    `if the process is killed while --load imports a dump of topics, the next start with --load imports the whole dump (cluster layout: ${layout})`,
    async (t) => {
      const data = path(layout.replaceAll(/\W/g, ''))
      const args = firstStart(data, flags)
      const hasFile = (end: string) => existsSync(data) && livePaths(data).some((file) => file.endsWith(end))
      const killed = new Program({ args: [...args, '--load', load] })
      await until(() => hasFile('00000000000000000010.log'))
      await killed.kill()
      t.match(await run(args), { code: 1, stderr: /interrupted while it loaded a dump/ })

      const { program } = await ready(new Program({ args: [...args, '--load', load] }))
      const servers = /^bootstrap: (\S+)/m.exec(program.stdout)![1]!
      t.match(program.stderr, /was interrupted, and begins again.*loaded 300 records, 6 groups/s)
      t.same(await rangesOf(servers, 'orders'), Array(3).fill('10..1001'))
      const { stdout } = await run(['consume', 'orders', '-e', '-f', '%o\\n', '-b', servers])
      t.same(stdout.trim().split('\n').sort(), [...OFFSETS, ...OFFSETS, ...OFFSETS].map(String).sort())
      for (const groupId of GROUPS) t.same(await positionsOf(servers, groupId), ['orders-0@500 note'])
      const { partitions } = (await withAdmin(servers, (admin) => admin.fetchTopicMetadata({ topics: ['orders'] })))
        .topics[0]!
      t.equal(
        new Set(partitions.map(({ leader }) => leader)).size,
        layout === 'one broker' ? 1 : 3,
        'the leaders are spread',
      )
      for (const { isr, replicas } of partitions) t.same(isr.sort(), replicas.sort())
      program.signal('SIGTERM')
      t.equal((await program.exited).code, 0)
    },
  )
}

/** Returns the flags of three nodes that await a load. The first `voters` of them are also controllers. */
function separateNodes(port: number, voters: number): string[][] {
  const controllers = Array.from({ length: voters }, (_, at) => `127.0.0.1:${port + 3 + at}`)
  return [0, 1, 2].map((at) =>
    Object.entries({
      ...SETTINGS,
      'node.id': at + 1,
      'process.roles': at < voters ? 'broker,controller' : 'broker',
      'controller.quorum.voters': controllers.map((address, index) => `${index + 1}@${address}`).join(),
      listeners: `PLAINTEXT://127.0.0.1:${port + at}${at < voters ? `,CONTROLLER://${controllers[at]}` : ''}`,
      'odradek.await.load': true,
    }).flatMap((setting) => ['-c', setting.join('=')]),
  )
}

const onPort = (flags: string[]) => (port: number) => [
  flags.map((flag) => flag.replace(/^0$|(?<=:)0(?=,)/, String(port))),
]
const COMMANDS: Record<string, (port: number) => string[][]> = {
  ...Object.fromEntries(Object.entries(LAYOUTS).map(([layout, flags]) => [layout, onPort(flags)])),
  'three separate voters': (port) => separateNodes(port, 3),
  'one voter and two separate brokers': (port) => separateNodes(port, 1),
}

for (const [layout, commandsOn] of Object.entries(COMMANDS)) {
  t.test(`clients that keep retrying are served only after the load (cluster layout: ${layout})`, async (t) => {
    const port = await freePortRow(6)
    const [flags, ...others] = commandsOn(port)
    const launch = (own: string[], at: number) => {
      const program = new Program({ args: firstStart(path(`held ${layout} ${at}`), own) })
      t.teardown(() => program.kill())
      return program
    }
    const waiting = others.map(launch)
    // Two of three voters are a cluster that clients could use before the loading node has even started.
    if (layout === 'three separate voters') await Promise.all(waiting.map((program) => ready(program)))
    const retry = { retries: 600, initialRetryTime: 20, maxRetryTime: 100 }
    const brokers = [0, 1, 2].map((at) => `127.0.0.1:${port + at}`)
    const kafka = new Kafka({ brokers, retry, enforceRequestTimeout: false, logLevel: logLevel.NOTHING })
    const [producer, consumer] = [
      kafka.producer({ retry }),
      kafka.consumer({ groupId: 'f', retry, maxWaitTimeInMs: 100 }),
    ]
    const offsets: string[] = []
    const consume = async () => {
      await consumer.connect()
      await consumer.subscribe({ topic: 'orders', fromBeginning: true })
      await consumer.run({
        eachMessage: async ({ partition, message }) => void (partition === 0 && offsets.push(message.offset)),
      })
    }
    const producing = producer
      .connect()
      .then(() => producer.send({ topic: 'orders', messages: [{ key: 'k', value: 'new' }] }))
    const registry = ['--schema-registry', String(await freePortRow(3))]
    const subjects = until(() =>
      pause(retry.maxRetryTime)
        .then(() => fetch(`http://127.0.0.1:${registry[1]}/subjects`))
        .then(
          (answer) => answer.ok && answer.json(),
          () => false,
        ),
    )
    const program = launch([...flags!, ...registry, '--load', load], others.length)
    await Promise.all([ready(program), consume()])
    t.match(await producing, [{ baseOffset: '1001' }])
    t.equal(await until(() => offsets[0]), '500')
    t.same(await subjects, ['orders-value'])
    await Promise.all([producer.disconnect(), consumer.disconnect()])
    if (layout !== 'three separate voters') return
    const { stdout } = await run(['doctor', '-b', brokers[0]!])
    t.match(stdout, /The load is complete, so remove the key/)
    t.notMatch(stdout, /--delete-config/)
  })
}

t.test(
  'if the output files cannot be written, the dump command removes the incomplete files and exits with code 1',
  { skip: withoutSignals },
  async (t) => {
    const { broker } = await start(t, {}, { load })
    // Use a file size limit to simulate a full disk. Setting up a disk that is really full would require root.
    const prefix = ['sh', '-c', 'ulimit -f 1000 && exec "$@"', 'sh']
    const result = await run(['dump', '-b', broker.bootstrapServers, '-o', path('full')], { prefix })
    t.match(result, { code: 1, stderr: /^odradek: .*10\.log cannot be written: / })
    t.notOk(existsSync(path('full')))
  },
)
