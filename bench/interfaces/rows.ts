// What is measured, beside which peer, and how much slower than that peer it may be.
import { rmSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ROOT } from '../../test/node/broker-process.ts'
import { KEYS, linesFile, ordersFile } from './orders.ts'
import { type Format, SHAPES, type ShapeName } from './shapes.ts'
import type { Costs, Stage } from './stage.ts'

type Work = (stage: Stage, size: number, folder: string) => Promise<Costs>

export interface Row {
  readonly name: string
  /** The usual number of records, topics, partitions or groups. */
  readonly size: number
  readonly judgedBy: 'wall' | 'cpu' | 'both'
  readonly prepare?: (...args: Parameters<Work>) => Promise<unknown>
  readonly ours: Work
  readonly peer?: { readonly name: string; readonly limit: number; readonly work: Work }
}

const NODE = [process.execPath, fileURLToPath(new URL('programs.ts', import.meta.url))]
const PYTHON = [join(ROOT, 'compat/clients/python/target/bin/python'), '-B', join(ROOT, 'bench/interfaces/programs.py')]

const CURL = ['curl', '--silent', '--show-error', '--fail', '--fail-early']

const createTopic = (stage: Stage, partitions: number) =>
  stage.odradek(['topics', 'create', 'orders', '--partitions', `${partitions}`, '-b', stage.near])

const fill: Work = (stage, size, folder) =>
  stage.run(['kcat', '-P', '-t', 'orders', '-b', stage.near], { input: ordersFile(folder, size) })

function produce(name: string, size: number, partitions: number, where: 'near' | 'far', limit: number): Row {
  const input = (count: number, folder: string) => ({ input: ordersFile(folder, count, true) })
  return {
    name,
    size,
    judgedBy: where === 'far' ? 'wall' : 'cpu',
    prepare: (stage) => createTopic(stage, partitions),
    ours: (stage, count, folder) =>
      stage.odradek(['produce', 'orders', '-K', '|', '-b', stage[where]], input(count, folder)),
    peer: {
      name: 'kcat',
      limit,
      work: (stage, count, folder) =>
        stage.run(['kcat', '-P', '-t', 'orders', '-K', '|', '-b', stage[where]], input(count, folder)),
    },
  }
}

const consumeAll = (stage: Stage, lines: number, ...flags: string[]) =>
  stage.odradek(['consume', 'orders', '--from-beginning', '-e', '-b', stage.near, ...flags], { lines })

const consume = (name: string, ...flags: string[]): Row => ({
  name,
  size: 1_000_000,
  judgedBy: 'cpu',
  prepare: fill,
  ours: (stage, size) => consumeAll(stage, size, ...flags),
  peer: {
    name: 'kcat',
    limit: 1.1,
    work: (stage, lines) => stage.run(['kcat', '-C', '-t', 'orders', '-e', '-b', stage.near, ...flags], { lines }),
  },
})

function withSchema(format: Format, library: string, shape: ShapeName): Row[] {
  const register = (stage: Stage) => {
    const file = stage.file(format === 'Avro' ? 'value.avsc' : 'value.proto', SHAPES[shape][format])
    return stage.odradek(['schemas', 'register', 'orders-value', file])
  }
  const input = (size: number, folder: string) => ({
    input: linesFile(join(folder, shape), size, (id) => JSON.stringify(SHAPES[shape].valueAt(id))),
  })
  const byPeer: Work = (stage, size, folder) =>
    stage.run([...NODE, 'encode', stage.near, format, shape], input(size, folder))
  const both = { size: 100_000, judgedBy: 'cpu' } as const
  const peer = { name: `kafkajs with ${library}`, limit: 1.2 }
  return [
    {
      ...both,
      name: `\`produce\` with ${format}, ${shape}`,
      prepare: (stage) => register(stage).then(() => createTopic(stage, 1)),
      ours: (stage, size, folder) =>
        stage.odradek(['produce', 'orders', '--subject', 'orders-value', '-b', stage.near], input(size, folder)),
      peer: { ...peer, work: byPeer },
    },
    {
      ...both,
      name: `\`consume --decode\` with ${format}, ${shape}`,
      prepare: (...args) => register(args[0]).then(() => byPeer(...args)),
      ours: (stage, size) => consumeAll(stage, size, '--decode'),
      peer: {
        ...peer,
        work: (stage, lines) => stage.run([...NODE, 'decode', stage.near, format, shape, `${lines}`], { lines }),
      },
    },
  ]
}

const wait =
  (when: 'before' | 'after'): Work =>
  (stage, size) =>
    stage.run([...NODE, 'wait', stage.root, when, `${size}`])

const read =
  (reader: 'topic' | 'kafkajs'): Work =>
  (stage, size, folder) =>
    stage.timed('cpu', [...NODE, 'read', stage.root, reader, `${size}`], { input: ordersFile(folder, size) })

/** The other commit may lack `idle`, so it runs as the peer does. The wall time is that of the tests alone. */
function suite(target: 'broker' | 'cluster' | 'broker, in Python', limit: number): Row {
  const work =
    (mode: 'idle' | 'quiet'): Work =>
    (stage, size) => {
      const isOurs = relative(ROOT, stage.root) === ''
      const program = target.endsWith('Python')
        ? [...PYTHON, 'suite', stage.root]
        : [...NODE, 'suite', stage.root, target]
      return stage.timed('wall', [...program, isOurs ? mode : 'quiet', `${size}`])
    }
  return {
    name: `A suite whose service has \`idle\`, on a ${target}`,
    size: 100,
    judgedBy: 'wall',
    ours: work('idle'),
    peer: { name: 'the same without `idle`', limit, work: work('quiet') },
  }
}

const populate = (stage: Stage, topics: number, partitions: number, groups: number) =>
  stage.run([...NODE, 'populate', stage.near, ...[topics, partitions, groups].map(String)])

/** What the size counts. Creating partitions takes most of the bench's time, so a row gets only those that it needs. */
const WITH = {
  groups: (stage: Stage, size: number) => populate(stage, Math.min(size, 500), 6, size),
  topics: (stage: Stage, size: number) => populate(stage, size, 1, 0),
  'busy topics': (stage: Stage, size: number) => populate(stage, size, 6, size),
}

const command = (name: string, many: keyof typeof WITH, where: 'near' | 'far', line: string): Row => ({
  name,
  size: 500,
  judgedBy: where === 'far' ? 'wall' : 'both',
  prepare: WITH[many],
  ours: (stage) => stage.odradek([...line.split(' '), '--bootstrap-server', stage[where]]),
})

const ofRoute = (name: string, urls: (stage: Stage) => string[]): Row => ({
  name,
  size: 500,
  judgedBy: 'both',
  prepare: WITH['busy topics'],
  ours: (stage) => stage.run([...CURL, ...urls(stage)]),
})

const ALL_GROUPS = 'kafka-consumer-groups --all-groups'
const RESET = '--reset-offsets --all-topics --to-latest --execute'

export const ROWS: readonly Row[] = [
  produce('`produce` to 100 partitions, 20 ms away', 100_000, 100, 'far', 4),
  produce('`produce` to one partition, 20 ms away', 100_000, 1, 'far', 4),
  produce('`produce` of plain lines', 1_000_000, 1, 'near', 2),
  consume('`consume -f`', '-f', '%p %o %k %s\\n'),
  consume('`consume --json`', '-J'),
  {
    name: '`consume --latest`',
    size: 500_000,
    judgedBy: 'wall',
    prepare: (stage, size, folder) =>
      stage.run(['kcat', '-P', '-t', 'orders', '-K', '|', '-b', stage.near], { input: ordersFile(folder, size, true) }),
    ours: (stage, size) =>
      stage.odradek(['consume', 'orders', '--latest', '-b', stage.near], { lines: Math.min(size, KEYS) }),
    peer: { name: '`consume --exit`', limit: 1.2, work: (stage, size) => consumeAll(stage, size) },
  },
  ...(Object.keys(SHAPES) as ShapeName[]).flatMap((shape) => [
    ...withSchema('Protobuf', 'protobufjs', shape),
    ...withSchema('Avro', 'avsc', shape),
  ]),
  {
    name: '`topic().messages()`',
    size: 100_000,
    judgedBy: 'cpu',
    ours: read('topic'),
    peer: { name: 'kafkajs', limit: 1.1, work: read('kafkajs') },
  },
  {
    name: '`waitForMessages` while kafkajs writes',
    size: 30_000,
    judgedBy: 'cpu',
    ours: wait('before'),
    peer: { name: 'the same wait afterwards', limit: 1.3, work: wait('after') },
  },
  suite('broker', 0.25),
  suite('cluster', 0.33),
  suite('broker, in Python', 0.33),
  {
    name: "Starts of Python's stand-in for Testcontainers",
    size: 2,
    judgedBy: 'wall',
    ours: (stage, size) => stage.run([...PYTHON, 'starts', stage.root, 'container', `${size}`]),
    peer: {
      name: '`start_broker()`',
      limit: 1.2,
      work: (stage, size) => stage.run([...PYTHON, 'starts', stage.root, 'broker', `${size}`]),
    },
  },
  {
    name: 'A start that loads a dump with schema ids',
    size: 100_000,
    judgedBy: 'wall',
    async prepare(stage, size, folder) {
      await withSchema('Avro', 'avsc', 'an order')[1]!.prepare!(stage, size, folder)
      rmSync(join(folder, 'dump'), { recursive: true, force: true })
      await stage.odradek(['dump', '-b', stage.near, '-o', join(folder, 'dump')])
    },
    ours: (stage, _, folder) => stage.run([...NODE, 'load', stage.root, join(folder, 'dump')]),
  },
  {
    name: "Python's `messages()`",
    size: 100_000,
    judgedBy: 'both',
    prepare: fill,
    ours: (stage, size) => stage.run([...PYTHON, 'messages', stage.root, stage.controls, `${size}`]),
    peer: {
      name: 'confluent-kafka',
      limit: 2.5,
      work: (stage, size) => stage.run([...PYTHON, 'peer_messages', stage.near, `${size}`]),
    },
  },
  {
    name: "Python's `produce()`",
    size: 100_000,
    judgedBy: 'both',
    prepare: (stage) => createTopic(stage, 1),
    ours: (stage, size, folder) =>
      stage.timed('cpu', [...PYTHON, 'produce', stage.root, stage.controls], { input: ordersFile(folder, size, true) }),
    peer: {
      name: 'confluent-kafka',
      limit: 2,
      work: (stage, size, folder) =>
        stage.timed('cpu', [...PYTHON, 'peer_produce', stage.near], { input: ordersFile(folder, size, true) }),
    },
  },
  {
    name: '`restart()`',
    size: 40,
    judgedBy: 'wall',
    prepare: WITH['busy topics'],
    ours: (stage) => stage.run([...CURL, '--request', 'POST', `${stage.controls}/broker/restart`]),
  },
  {
    name: '`topics list`',
    size: 40,
    judgedBy: 'wall',
    prepare: WITH.topics,
    ours: (stage) => bestOfFive(() => stage.odradek(['topics', 'list', '-b', stage.near])),
    peer: {
      name: '`node -e 0`',
      limit: 3.5,
      work: (stage) => bestOfFive(() => stage.run([process.execPath, '-e', '0'])),
    },
  },
  command('`groups describe`', 'groups', 'near', 'groups describe group-0'),
  command('`kafka-consumer-groups --describe`', 'groups', 'near', `${ALL_GROUPS} --describe`),
  command('`kafka-consumer-groups --reset-offsets`, 20 ms away', 'groups', 'far', `${ALL_GROUPS} ${RESET}`),
  command('`kafka-consumer-groups --delete`, 20 ms away', 'groups', 'far', `${ALL_GROUPS} --delete`),
  command('`kafka-configs --describe`, 20 ms away', 'topics', 'far', 'kafka-configs --describe --entity-type topics'),
  command('`trace`', 'busy topics', 'near', 'trace topic-1/1'),
  ofRoute("The console's first Flow", (stage) => [`${stage.console}/api/flow`]),
  ofRoute('Ten scrapes of `/metrics`', (stage) => Array(10).fill(`${stage.controls}/metrics`)),
]

async function bestOfFive(run: () => Promise<Costs>): Promise<Costs> {
  const all: Costs[] = []
  while (all.length < 5) all.push(await run())
  return all.sort((a, b) => a.wall - b.wall)[0]!
}
