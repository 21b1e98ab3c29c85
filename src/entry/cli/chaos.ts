import type { Argv, Options } from 'yargs'
import { systemRandom } from '../../base/system/random.ts'
import type { ChaosFeed, ChaosOptions } from '../../tools/chaos/controls.ts'
import { type ArgumentsOf, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { formatsVariable } from './formats-option.ts'
import { processOptions, START_OPTIONS } from './start.ts'

type ChaosArguments = ArgumentsOf<typeof chaosFlags> & { '--'?: string[] }

const SUMMARY = 'run a program against a cluster that fails, and say which records it lost or duplicated'
const EXAMPLE = 'odradek chaos --topic orders:3 -- npm run worker'

/**
 * These flags of `odradek start` do not apply to `odradek chaos`, which runs the whole cluster inside its own process.
 */
const {
  processes: _processes,
  owned: _owned,
  child: _child,
  'beside-command': _beside,
  'node-id': _nodeId,
  ...SHARED_OPTIONS
} = START_OPTIONS

const CHAOS_OPTIONS = {
  seed: {
    ...START_OPTIONS.seed,
    describe: 'the number from which the failures are drawn [default: random]; or topic=file, as for start',
  },
  seeds: {
    type: 'number',
    default: 1,
    describe: 'number of consecutive seeds to try; the first verdict ends the search',
  },
  for: { type: 'string', default: '60s', describe: 'about how long the failures of one seed go on' },
  'kill-app': { type: 'boolean', default: false, describe: 'also kill the command, and start it again' },
  feed: {
    type: 'string',
    array: true,
    nargs: 1,
    describe: 'topic or topic=file: write steady input, with {{n}} as a running number; may be repeated',
  },
  'feed-rate': { type: 'number', describe: 'records per second of each feed [default: 20]' },
  expect: {
    type: 'string',
    array: true,
    nargs: 1,
    describe:
      'input:output, input:output,other or input:output=3; each key of the input must reach one of the outputs, that many times; may be repeated',
  },
  'each-record': { type: 'boolean', describe: 'a key needs as many outputs as it has inputs' },
  match: {
    type: 'string',
    describe: 'what an output shares with its input: key, header:NAME, field:PATH, or two as in key=field:orderId',
  },
  'exactly-once': { type: 'boolean', default: false, describe: 'a key that reaches the output twice is a verdict' },
  allow: { type: 'string', array: true, nargs: 1, describe: 'kinds of verdict to accept, such as doubled,gave-up' },
  strict: {
    type: 'boolean',
    describe: 'exit with 3 if the run proved nothing; --no-strict exits with 0 [default: on]',
  },
  patience: {
    type: 'string',
    default: '60s',
    describe: 'how long to wait for the command to start working, and for its progress after a failure',
  },
  json: { type: 'boolean', default: false, describe: 'print the report of each seed as one line of JSON' },
} satisfies Record<string, Options>

const CLUSTER_OPTIONS = {
  ...SHARED_OPTIONS,
  port: { ...START_OPTIONS.port, default: 0, describe: 'port of the first node; 0 for free ports' },
  brokers: { ...START_OPTIONS.brokers, default: 3, describe: 'number of brokers, at least 3' },
  controls: { type: 'string', default: '0', describe: 'port of the HTTP controls, which take POST /processed' },
  'schema-registry': { type: 'string', describe: 'also run a schema registry [default port: a free port]' },
  'log-level': {
    ...START_OPTIONS['log-level'],
    default: 'error' as const,
    describe: 'least severe level that the nodes log',
  },
} satisfies Record<string, Options>

const chaosFlags = (yargs: Argv) =>
  yargs
    .usage(`$0 chaos [options] -- COMMAND\n\n${SUMMARY}`)
    .parserConfiguration({ 'populate--': true, 'parse-positional-numbers': false })
    .options({ ...CHAOS_OPTIONS, ...CLUSTER_OPTIONS, seed: CHAOS_OPTIONS.seed })
    .epilogue(
      'The exit code is 0 if nothing was found, 2 for a verdict, 3 if the run proved nothing, and 1 if the run itself failed.',
    )

/**
 * `odradek chaos -- COMMAND` runs a program against a cluster, injects failures into that cluster, and reports what
 * happened to the program's records.
 */
export const chaosCommand = command('chaos', SUMMARY, chaosFlags, chaos)

async function chaos(args: ChaosArguments): Promise<void> {
  const { '--': command = [], seeds, brokers, controllers = 0 } = args
  if (!command[0]) throw new CommandError(`Missing command to run: write it after --, as in ${EXAMPLE}`)
  if (!(seeds >= 1)) throw new CommandError(`--seeds must be at least 1, got ${seeds}.`)
  if (brokers < 3) throw new CommandError(`--brokers must be at least 3 to survive the loss of a node, got ${brokers}.`)
  if (seeds > 1 && args.dataDir !== undefined)
    throw new CommandError('--seeds cannot be combined with --data-dir, since each seed needs a new cluster.')
  const options = await chaosOptions(args)
  const needsRegistryPort = args.schemaRegistry === '' || (args.schemaRegistry === undefined && args.schema)
  const cluster = await processOptions({
    ...args,
    processes: undefined,
    owned: false,
    besideCommand: true,
    child: undefined,
    nodeId: undefined,
    seed: args.seed?.filter(isRecordFile),
    ...(needsRegistryPort && { schemaRegistry: '0' }),
  })
  Object.assign(process.env, formatsVariable(args))
  const { runChaos } = await import('../process/chaos/chaos-process.ts')
  const output = { killsApplication: args.killApp, printsJson: args.json }
  await runChaos({ command, cluster: { ...cluster, brokers, controllers }, options, seeds, ...output })
}

/**
 * Tells the two uses of --seed apart: `--seed topic=file` loads records into a topic, while `--seed 42` sets the random
 * seed.
 */
const isRecordFile = (value: string): boolean => value.includes('=')

function feedOf(value: string): ChaosFeed {
  const [, topic, file] = /^([^=]+)(?:=(.+))?$/s.exec(value) ?? []
  if (topic !== undefined) return { topic, file }
  throw new CommandError(`--feed ${value}: write it as topic or topic=file, such as orders=sample.jsonl.`)
}

/** Validates the flags that configure the chaos run, before its cluster is started. */
async function chaosOptions(args: ChaosArguments): Promise<ChaosOptions & { seed: number; strict: boolean }> {
  const [seed, second] = args.seed?.filter((value) => !isRecordFile(value)) ?? []
  if (second !== undefined) throw new CommandError('--seed has more than one number: use --seeds to try several.')
  if (seed !== undefined && !/^\d+$/.test(seed))
    throw new CommandError(`--seed ${seed}: give a whole number, or topic=file for the first records of a topic.`)
  const { for: duration, patience, expect, exactlyOnce, eachRecord, match, feedRate, allow, strict } = args
  const rules = { expect, exactlyOnce, eachRecord, match, allow, strict }
  const options = {
    seed: seed === undefined ? undefined : Number(seed),
    duration,
    patience,
    feed: args.feed?.map(feedOf),
    feedRate,
    ...rules,
  }
  const { chaosSettings } = await import('../../tools/chaos/options.ts')
  try {
    const flagOf = (name: string) =>
      name === 'duration' ? '--for' : `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`
    const settings = chaosSettings(options, systemRandom, flagOf)
    return { ...options, seed: settings.seed, strict: settings.isStrict }
  } catch (error) {
    throw new CommandError(`${(error as Error).message}.`)
  }
}
