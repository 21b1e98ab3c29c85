import type { Argv } from 'yargs'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { count, printable } from '../../../base/words.ts'
import { DOCTOR_CLIENT_ID } from '../../../clients/identity.ts'
import { type ClusterEvent, fits } from '../../../journal/events.ts'
import { lineOf, timeOf } from '../../../journal/line.ts'
import { writesFirst } from '../../../journal/order.ts'
import { EVENT_KINDS, textOf } from '../../../journal/text.ts'
import { isTraffic } from '../../../journal/traffic.ts'
import type { Client } from '../../../tools/client/client.ts'
import { JournalReader, journalHolders } from '../../../tools/client/journal.ts'
import type { Serdes } from '../../../tools/records/serdes.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { EXIT_NOT_CHECKED } from '../common/exit-codes.ts'
import { bootstrapServer } from '../common/options.ts'
import { warn } from '../common/progress.ts'
import { isOutputClosed, writeOut } from '../common/standard-output.ts'
import { withClient } from '../common/with-client.ts'
import { contentsJson, contentsText, decodeOptions, serdesFor } from './contents.ts'
import { type Entry, TrafficFold } from './fold.ts'
import type { Summary } from './summary.ts'
import type { Written } from './written.ts'

const POLL_MS = 500
const LAST_EVENTS = 100
/** A broker that hangs delays the events of the others by this time. */
const TIMEOUT_MS = 5000

const names = (describe: string) =>
  ({ type: 'string', array: true, nargs: 1, default: [], describe: `${describe}; may be repeated` }) as const

const watchOptions = (yargs: Argv) =>
  yargs
    .positional('topics', { type: 'string', array: true, default: [], describe: 'the same as --topic' })
    .option('topic', names('only the events of this topic'))
    .option('group', names('only the events of this group'))
    .option('client', names('only the events of this client id'))
    .option('kind', {
      ...names('only the events of this kind; "changes" is all but the traffic'),
      choices: ['changes', 'traffic', ...EVENT_KINDS],
    })
    .option('all', {
      type: 'boolean',
      default: false,
      describe: 'print each event, and no summaries of steady traffic; --records, --exit and --json imply it',
    })
    .option('records', {
      type: 'boolean',
      default: false,
      describe: 'show the keys and the start of the values that were written',
    })
    .option('tools', { type: 'boolean', default: false, describe: 'include the console, doctor, watch and trace' })
    .option('last', {
      type: 'number',
      describe: `begin with so many past events [default: ${LAST_EVENTS}, or all with --exit]`,
    })
    .option('exit', { type: 'boolean', default: false, describe: 'print the past, and exit' })
    .option('json', { type: 'boolean', default: false, describe: 'print each event as a line of JSON' })
    .options(decodeOptions)
    .options({
      ...bootstrapServer,
      timeout: {
        ...bootstrapServer.timeout,
        describe: `time limit for an answer: milliseconds, or a duration [default: ${TIMEOUT_MS / 1000}s]`,
      },
    })
    .epilogue(
      'With --json, an event has kind, atMs, nodeId and text, and where they apply clientId, topic, partition, groupId or groupIds, ' +
        'and the offsets from start up to end. The type SeenEvent of the npm package has all fields of each kind, and --records adds records and recordsNote. ' +
        "With --exit, the exit code is 3 if a broker's journal is missing.",
    )

type Arguments = ArgumentsOf<typeof watchOptions>

const topicsOf = ({ topics, topic }: Arguments): string[] => [...topics, ...topic]

export const watchCommand = command(
  'watch [topics..]',
  'print what happens in a cluster: who writes, joins, receives and commits',
  watchOptions,
  async (args) => {
    if (args.last !== undefined && args.last < 0) throw new CommandError(`--last must be at least 0, got ${args.last}.`)
    const { timeoutMs = TIMEOUT_MS } = args.bootstrapServer
    await withClient({ ...args.bootstrapServer, timeoutMs }, (client) => watch(client, args), DOCTOR_CLIENT_ID)
  },
)

async function watch(client: Client, args: Arguments): Promise<void> {
  const { exit } = args
  const serdes = args.records ? await serdesFor(args) : undefined
  const fold = args.all || args.records || args.json || exit ? undefined : new TrafficFold()
  const reader = new JournalReader(client, client.system.clock)
  const topics = await client.topics(null)
  const nodeIds = journalHolders(client, topics)
  const past = await reader.read(exit, nodeIds)
  const missing = past.filter((event) => event.kind === 'gap').filter(({ cause }) => cause === 'unreachable')
  if (reader.sinceMs.size === 0) throw new CommandError(printable(`No journal can be read: ${missing[0]?.message}`))
  for (const topic of topicsOf(args))
    if (!topics.some(({ name }) => name === topic)) warn(printable(`there is no topic ${topic} at present`))
  const chosenPast = chosen(past, args)
  await print(client, lastOf(fold?.past(chosenPast) ?? chosenPast, args), past, args, serdes?.())
  if (exit && missing.length > 0) process.exitCode = EXIT_NOT_CHECKED
  while (!exit && !isOutputClosed()) {
    await client.pause(POLL_MS)
    await learnBrokers(client)
    // A broker that has left the cluster is asked too, so that its gap is told.
    for (const nodeId of client.brokers.keys()) nodeIds.add(nodeId)
    const all = await reader.read(false, nodeIds)
    const events = chosen(all, args)
    await print(client, fold?.next(events, client.system.clock.monotonicMs()) ?? events, all, args, serdes?.())
  }
}

/** A failure is no reason to end: the brokers that do not answer give an event. */
async function learnBrokers(client: Client): Promise<void> {
  client.acceptOtherCluster()
  await client.topics([]).catch((error) => {
    if (!(error instanceof ExpectedError)) throw error
  })
}

/** Returns the events that fit the filters. A gap is never left out. */
function chosen(all: readonly ClusterEvent[], args: Arguments): ClusterEvent[] {
  const filter = { topics: topicsOf(args), groupIds: args.group, clientIds: args.client, withTools: args.tools }
  const kinds = new Set<string>(['gap', ...(args.kind.length > 0 ? args.kind : EVENT_KINDS)])
  const hasKind = (event: ClusterEvent) => kinds.has(event.kind) || kinds.has(isTraffic(event) ? 'traffic' : 'changes')
  return [...writesFirst(all)].filter((event) => hasKind(event) && fits(event, filter))
}

function lastOf(past: readonly Entry[], { exit, last }: Arguments): Entry[] {
  const first = past.length - (last ?? (exit ? past.length : LAST_EVENTS))
  const kept = past.filter(({ kind }, at) => kind === 'gap' || at >= first)
  if (kept.length < past.length && last === undefined)
    warn(`${count(past.length - kept.length, 'earlier event')} left out; --last N or --exit shows more`)
  return kept
}

/** @param all the events from which `entries` were chosen */
async function print(
  client: Client,
  entries: readonly Entry[],
  all: readonly ClusterEvent[],
  args: Arguments,
  serdes: Serdes | undefined,
): Promise<void> {
  const writtenBy = serdes && (await import('./written.ts')).recordsOfWrites(client, all, serdes)
  const nowMs = client.system.clock.wallMs()
  const textFor = async (entry: Entry) => {
    if (entry.kind === 'summary') return summaryLine(entry, nowMs)
    const written = writtenBy && entry.kind === 'wrote' && !entry.isDuplicate ? await writtenBy(entry) : undefined
    return args.json ? jsonOf(entry, written) : linesOf(entry, written, nowMs)
  }
  for (const entry of entries) {
    if (isOutputClosed()) return
    await writeOut(Buffer.from(`${await textFor(entry)}\n`))
  }
}

/** A terminal shows it faint, so that the events stand out. */
function summaryLine({ atMs, text }: Summary, nowMs: number): string {
  const line = `${timeOf(atMs, nowMs)}  ${printable(text)}`
  return process.stdout.isTTY && process.stdout.hasColors() ? `\u001b[2m${line}\u001b[22m` : line
}

function jsonOf(event: ClusterEvent, written: Written | undefined): string {
  const records = written?.records.map((record) => ({ offset: record.offset, ...contentsJson(record) }))
  return printable(JSON.stringify({ ...event, text: textOf(event), records, recordsNote: written?.note }))
}

function linesOf(event: ClusterEvent, written: Written | undefined, nowMs: number): string {
  const records = written?.records.map((record) => `${record.offset}  ${contentsText(record)}`) ?? []
  const below = [...records, ...(written?.note === undefined ? [] : [written.note])]
  return [lineOf(event, nowMs), ...below.map((line) => `${' '.repeat(12)}${printable(line)}`)].join('\n')
}
