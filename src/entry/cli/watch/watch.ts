import type { Argv } from 'yargs'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { count, printable } from '../../../base/words.ts'
import { DOCTOR_CLIENT_ID } from '../../../clients/identity.ts'
import { type ClusterEvent, fits } from '../../../journal/events.ts'
import { lineOf } from '../../../journal/line.ts'
import { textOf } from '../../../journal/text.ts'
import type { Client } from '../../../tools/client/client.ts'
import { JournalReader, journalHolders } from '../../../tools/client/journal.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { EXIT_NOT_CHECKED } from '../common/exit-codes.ts'
import { bootstrapServer } from '../common/options.ts'
import { warn } from '../common/progress.ts'
import { isOutputClosed, writeOut } from '../common/standard-output.ts'
import { withClient } from '../common/with-client.ts'
import { contentsJson, contentsText, decodeOptions, registryFor } from './contents.ts'
import type { Written } from './written.ts'

const POLL_MS = 500
const LAST_EVENTS = 100
/** A broker that hangs delays the events of the others by this time. */
const TIMEOUT_MS = 5000

const names = (describe: string) =>
  ({ type: 'string', array: true, nargs: 1, default: [], describe: `${describe}; may be repeated` }) as const

const watchOptions = (yargs: Argv) =>
  yargs
    .options(bootstrapServer)
    .option('topic', names('only the events of this topic'))
    .option('group', names('only the events of this group'))
    .option('client', names('only the events of this client id'))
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

type Arguments = ArgumentsOf<typeof watchOptions>

export const watchCommand = command(
  'watch',
  'print what happens in a cluster: who writes, joins, receives and commits',
  watchOptions,
  async (args) => {
    if (args.last !== undefined && args.last < 0) throw new CommandError(`--last must be at least 0, got ${args.last}.`)
    const { timeoutMs = TIMEOUT_MS } = args.bootstrapServer
    await withClient({ ...args.bootstrapServer, timeoutMs }, (client) => watch(client, args), DOCTOR_CLIENT_ID)
  },
)

async function watch(client: Client, args: Arguments): Promise<void> {
  const { exit, last = exit ? Number.POSITIVE_INFINITY : LAST_EVENTS } = args
  const reader = new JournalReader(client, client.system.clock)
  const topics = await client.topics(null)
  const nodeIds = journalHolders(client, topics)
  const past = await reader.read(exit, nodeIds)
  const missing = past.filter((event) => event.kind === 'gap').filter(({ cause }) => cause === 'unreachable')
  if (reader.sinceMs.size === 0) throw new CommandError(printable(`No journal can be read: ${missing[0]?.message}`))
  for (const topic of args.topic)
    if (!topics.some(({ name }) => name === topic)) warn(printable(`there is no topic ${topic} at present`))
  await print(client, past, args, last)
  if (exit && missing.length > 0) process.exitCode = EXIT_NOT_CHECKED
  while (!exit && !isOutputClosed()) {
    await client.pause(POLL_MS)
    await learnBrokers(client)
    // A broker that has left the cluster is asked too, so that its gap is told.
    for (const nodeId of client.brokers.keys()) nodeIds.add(nodeId)
    await print(client, await reader.read(false, nodeIds), args)
  }
}

/** A failure is no reason to end: the brokers that do not answer give an event. */
async function learnBrokers(client: Client): Promise<void> {
  client.acceptOtherCluster()
  await client.topics([]).catch((error) => {
    if (!(error instanceof ExpectedError)) throw error
  })
}

/** Prints the `last` events that fit the filters. A gap is never left out. */
async function print(client: Client, all: readonly ClusterEvent[], args: Arguments, last = all.length): Promise<void> {
  const filter = { topics: args.topic, groupIds: args.group, clientIds: args.client, withTools: args.tools }
  const fitting = all.filter((event) => fits(event, filter))
  const events = fitting.filter(({ kind }, at) => kind === 'gap' || at >= fitting.length - last)
  if (events.length < fitting.length && args.last === undefined)
    warn(`${count(fitting.length - events.length, 'earlier event')} left out; --last N or --exit shows more`)
  const writtenBy = args.records && (await import('./written.ts')).recordsOfWrites(client, all, await registryFor(args))
  for (const event of events) {
    if (isOutputClosed()) return
    const written = writtenBy && event.kind === 'wrote' && !event.isDuplicate ? await writtenBy(event) : undefined
    const text = args.json ? jsonOf(event, written) : linesOf(event, written, client.system.clock.wallMs())
    await writeOut(Buffer.from(`${text}\n`))
  }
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
