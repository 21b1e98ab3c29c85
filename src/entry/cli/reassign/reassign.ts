import { copied, planRebalance } from '../../../controller/balance/plan.ts'
import type { Move, PlanView } from '../../../controller/balance/view.ts'
import type { Client } from '../../../tools/client/client.ts'
import { reassignments, topicInfos } from '../../../tools/client/cluster-info.ts'
import {
  type ArgumentsOf,
  type ClusterArguments,
  type ClusterArgv,
  command,
  commandGroup,
  noOptions,
} from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { bootstrapServer, table } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { planJson, readPlanFile } from './plan-file.ts'
import { planView } from './plan-view.ts'
import { checkThrottle, runMoves, startMoves, unthrottle } from './reassignment-run.ts'

const MAX_MOVES = 5

const topicOption = (yargs: ClusterArgv) =>
  yargs.option('topic', {
    type: 'string',
    array: true,
    nargs: 1,
    default: [],
    describe: 'only this topic; may be repeated',
  })

const drainOptions = (yargs: ClusterArgv) =>
  topicOption(yargs).option('drain', {
    type: 'number',
    array: true,
    nargs: 1,
    default: [],
    describe: 'id of a broker to move all replicas away from; may be repeated',
  })

const planOptions = (yargs: ClusterArgv) =>
  drainOptions(yargs).option('json', {
    type: 'boolean',
    default: false,
    describe: 'print only the JSON for start --file and kafka-reassign-partitions',
  })

const startOptions = (yargs: ClusterArgv) =>
  drainOptions(yargs)
    .option('file', { type: 'string', describe: 'plan to carry out, in the JSON of kafka-reassign-partitions' })
    .option('throttle', {
      type: 'number',
      describe: 'bytes per second that each broker may send, and receive, for the moves',
    })
    .option('max-moves', { type: 'number', default: MAX_MOVES, describe: 'partitions to copy at the same time' })
    .option('wait', {
      type: 'boolean',
      default: true,
      describe: 'wait until the moves finish; --no-wait starts all at once',
    })

async function plan({ bootstrapServer, drain, topic: topics, json }: ArgumentsOf<typeof planOptions>): Promise<void> {
  const moves = await withClient(bootstrapServer, (client) => planned(client, { drain, topics }))
  process.stdout.write(json ? `${planJson(moves, 'to')}\n` : planText(moves, drain))
}

async function planned(client: Client, options: { drain: number[]; topics: string[] }): Promise<Move[]> {
  const view = await planView(client, options)
  const unknown = options.topics.find((name) => !view.partitions.some(({ topic }) => topic === name))
  if (unknown !== undefined) throw new CommandError(`There is no topic ${unknown}.`)
  const moves = planRebalance(view)
  const stay = keptOnDrained(view, moves, options.drain)
  if (stay > 0)
    process.stderr.write(`${stay} partitions keep a replica on a drained broker: too few other brokers are live.\n`)
  return moves
}

/**
 * Counts the partitions that will still have a replica on a drained broker after `moves`. That happens when too few
 * other brokers are left to take the replica. Partitions that are excluded from reassignment are not counted.
 */
function keptOnDrained({ partitions }: PlanView, moves: readonly Move[], drain: readonly number[]): number {
  const moved = new Map(moves.map(({ topic, index, to }) => [`${topic}-${index}`, to]))
  return partitions.filter(({ topic, index, replicas, frozen }) => {
    const then = moved.get(`${topic}-${index}`) ?? replicas
    return !frozen && then.some((id) => drain.includes(id))
  }).length
}

function planText(moves: readonly Move[], drain: readonly number[]): string {
  if (moves.length === 0) return drain.length > 0 ? 'Nothing to do.\n' : 'Nothing to do: the cluster is balanced.\n'
  const rows = moves.map((move) => {
    const { topic, index, from, to } = move
    return [topic, index, from.join(), to.join(), copied(move).join() || '-']
  })
  const replicas = moves.flatMap(copied).length
  return [
    table(['TOPIC', 'PARTITION', 'FROM', 'TO', 'COPIED-TO'], rows),
    `\n${moves.length} partitions change, ${replicas} replicas are copied.\n`,
    `\nCurrent partition replica assignment\n${planJson(moves, 'from')}\n`,
    `\nProposed partition reassignment configuration\n${planJson(moves, 'to')}\n`,
  ].join('')
}

async function start(options: ArgumentsOf<typeof startOptions>): Promise<void> {
  const { bootstrapServer, drain, topic: topics, file, throttle, maxMoves, wait } = options
  if (maxMoves < 1) throw new CommandError(`--max-moves must be at least 1, got ${maxMoves}.`)
  checkThrottle({ throttle, wait })
  if (file !== undefined && drain.length + topics.length > 0)
    throw new CommandError('--file cannot be combined with --drain or --topic: the file holds the whole plan.')
  await withClient(bootstrapServer, async (client) => {
    const moves = file === undefined ? await planned(client, { drain, topics }) : await movesOfFile(client, file)
    if (moves.length === 0) process.stdout.write('Nothing to do.\n')
    else if (wait) await runMoves(client, moves, { maxMoves, throttle })
    else await startMoves(client, moves)
    if (moves.length > 0)
      process.stdout.write(`${moves.length} ${wait ? 'partitions reassigned' : 'reassignments started'}.\n`)
  })
}

async function movesOfFile(client: Client, path: string): Promise<Move[]> {
  const wanted = readPlanFile(path)
  const topics = await topicInfos(client, [...new Set(wanted.map(({ topic }) => topic))])
  return wanted.map(({ topic, partition: index, replicas: to }) => {
    const partitions = topics.find(({ name }) => name === topic)?.partitions ?? []
    const partition = partitions.find(({ partitionIndex }) => partitionIndex === index)
    if (partition === undefined) throw new CommandError(`Topic ${topic} has no partition ${index}.`)
    return { topic, index, from: partition.replicaNodes, to }
  })
}

async function status({ bootstrapServer }: ClusterArguments): Promise<void> {
  const running = await withClient(bootstrapServer, reassignments)
  if (running.length === 0) process.stdout.write(NOTHING_RUNNING)
  else process.stdout.write(table(COLUMNS, running.map(cellsOf).sort(byTopicAndPartition)))
}

const NOTHING_RUNNING = 'No reassignments in progress.\n'
const COLUMNS = ['TOPIC', 'PARTITION', 'REPLICAS', 'ADDING', 'REMOVING']

const cellsOf = ({
  topic,
  partitionIndex,
  replicas,
  addingReplicas,
  removingReplicas,
}: Awaited<ReturnType<typeof reassignments>>[number]): [string, number, ...string[]] => [
  topic,
  partitionIndex,
  replicas.join(),
  addingReplicas.join() || '-',
  removingReplicas.join() || '-',
]

function byTopicAndPartition(one: [string, number, ...string[]], other: [string, number, ...string[]]): number {
  if (one[0] !== other[0]) return one[0] < other[0] ? -1 : 1
  return one[1] - other[1]
}

async function cancel({ bootstrapServer, topic: topics }: ArgumentsOf<typeof topicOption>): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const running = (await reassignments(client)).filter(({ topic }) => topics.length === 0 || topics.includes(topic))
    if (running.length > 0) {
      const moves = running.map(({ topic, partitionIndex: index, replicas }) => ({ topic, index, from: replicas }))
      await startMoves(
        client,
        moves.map((move) => ({ ...move, to: null })),
      )
      await unthrottle(
        client,
        moves.map((move) => ({ ...move, to: move.from })),
      )
    }
    process.stdout.write(running.length === 0 ? NOTHING_RUNNING : `${running.length} reassignments cancelled.\n`)
  })
}

/**
 * Defines `odradek reassign plan|start|status|cancel`. The command either spreads replicas, leaders and disk usage
 * evenly over the brokers, or carries out the reassignments in a plan file.
 */
export const reassignCommand = commandGroup('reassign', 'move replicas between brokers', bootstrapServer, [
  command('plan', 'show the moves that would balance the cluster', planOptions, plan),
  command('start', 'balance the cluster, or carry out a plan file', startOptions, start),
  command('status', 'show reassignments in progress', noOptions, status),
  command('cancel', 'cancel reassignments in progress, and remove their throttles', topicOption, cancel),
])
