import { listed } from '../../../base/words.ts'
import { copied } from '../../../controller/balance/plan.ts'
import type { Move } from '../../../controller/balance/view.ts'
import { reassignments } from '../../../tools/client/cluster-info.ts'
import {
  type ArgumentsOf,
  type ClusterArgv,
  command,
  commandGroup,
  type JsonArguments,
  onlyJson,
} from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { jsonLine } from '../common/json.ts'
import { bootstrapServer, table } from '../common/options.ts'
import { warn } from '../common/progress.ts'
import { withClient } from '../common/with-client.ts'
import { cancelDirMoves, parseBrokerDir, runningDirMoves } from './dir-moves.ts'
import { warnOfPausedWrites } from './paused-writes.ts'
import { planJson } from './plan-file.ts'
import { movesInProgress, startMoves } from './reassignment-run.ts'
import { among, drainDirs, followFile, planned, rebalance } from './start.ts'
import { checkThrottle, removeOwnThrottles } from './throttles.ts'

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
    .option('drain-dir', {
      type: 'string',
      array: true,
      nargs: 1,
      default: [],
      describe: "BROKER:PATH of a log directory to empty into that broker's others; may be repeated",
    })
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
  const { moves, shortfall } = await withClient(bootstrapServer, async (client) => {
    const found = await planned(client, { drain, topics })
    await warnOfPausedWrites(client, found.moves)
    return found
  })
  if (shortfall !== undefined) process.stderr.write(`${shortfall}\n`)
  process.stdout.write(json ? `${planJson(moves, 'to')}\n` : planText(moves, drain))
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
  const dirs = options.drainDir.map(parseBrokerDir)
  if (dirs.length > 0 && (file !== undefined || drain.length > 0))
    throw new CommandError('--drain-dir cannot be combined with --drain or --file: run one after the other.')
  if (dirs.length > 0 && throttle !== undefined)
    throw new CommandError(
      "--throttle does not limit --drain-dir: set the broker's config replica.alter.log.dirs.io.max.bytes.per.second.",
    )
  await withClient(bootstrapServer, (client) => {
    if (dirs.length > 0) return drainDirs(client, { dirs, topics }, options)
    return file === undefined ? rebalance(client, { drain, topics }, options) : followFile(client, file, options)
  })
}

async function status({ bootstrapServer, json }: JsonArguments): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const moves = await reassignments(client)
    const betweenDirs = (await runningDirMoves(client)).map(({ topic, partition, nodeId, from, dir }) => ({
      topic,
      partition,
      broker: nodeId,
      from,
      to: dir,
    }))
    if (json) {
      const betweenBrokers = moves.map(({ topic, partitionIndex, ...ids }) => ({
        topic,
        partition: partitionIndex,
        ...ids,
      }))
      return void process.stdout.write(jsonLine({ betweenBrokers, betweenDirs }))
    }
    const ofBrokers = moves.map(cellsOf).sort(byTopicAndPartition)
    const ofDirs = betweenDirs.map(Object.values)
    const tables = [
      ...(ofBrokers.length > 0 ? [table(COLUMNS, ofBrokers)] : []),
      ...(ofDirs.length > 0 ? [table(['TOPIC', 'PARTITION', 'BROKER', 'FROM', 'TO'], ofDirs)] : []),
    ]
    process.stdout.write(tables.join('\n') || NOTHING_RUNNING)
  })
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
    const isWanted = among(topics)
    const ofBrokers = (await movesInProgress(client)).flatMap((move) =>
      isWanted(move.topic) ? { ...move, to: null } : [],
    )
    if (ofBrokers.length > 0) await startMoves(client, ofBrokers)
    const { removed, foreign } = await removeOwnThrottles(client, isWanted)
    const ofDirs = (await runningDirMoves(client)).filter(({ topic }) => isWanted(topic))
    await cancelDirMoves(client, ofDirs)
    const cancelled = ofBrokers.length + ofDirs.length
    process.stdout.write(cancelled === 0 ? NOTHING_RUNNING : `${cancelled} reassignments cancelled.\n`)
    if (cancelled === 0 && removed.length > 0) process.stdout.write(`Removed the throttles of ${listed(removed)}.\n`)
    if (foreign.length > 0)
      warn(
        `the throttles of ${listed(foreign)} stay, since this command has not set them. "odradek doctor" says how to remove them.`,
      )
  })
}

/**
 * Defines `odradek reassign plan|start|status|cancel`. The command either spreads replicas, leaders and disk usage
 * evenly over the brokers, or carries out the reassignments in a plan file.
 */
export const reassignCommand = commandGroup('reassign', 'move replicas between brokers or disks', bootstrapServer, [
  command('plan', 'show the moves that would balance the cluster', planOptions, plan),
  command('start', 'balance the cluster, or carry out a plan file', startOptions, start),
  command('status', 'show reassignments in progress', onlyJson, status),
  command(
    'cancel',
    'cancel reassignments in progress, and remove the throttles that start has set',
    topicOption,
    cancel,
  ),
])
