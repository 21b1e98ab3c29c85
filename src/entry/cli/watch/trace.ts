import type { Argv } from 'yargs'
import { count, listed, printable, withCommas } from '../../../base/words.ts'
import { DOCTOR_CLIENT_ID } from '../../../clients/identity.ts'
import { HttpError } from '../../../http/routes.ts'
import { timeOf } from '../../../journal/line.ts'
import type { Client } from '../../../tools/client/client.ts'
import { namedPartitions, partitionKey } from '../../../tools/client/topic-partitions.ts'
import type { Trace, TracedRecord, Wanted } from '../../../tools/console/trace/trace.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { EXIT_NOT_CHECKED } from '../common/exit-codes.ts'
import { jsonOption } from '../common/json.ts'
import { bootstrapServer, keyValue, table } from '../common/options.ts'
import { progress, warn } from '../common/progress.ts'
import { stopSignal } from '../common/stop-signal.ts'
import { withClient } from '../common/with-client.ts'
import { contentsJson, decodeOptions, partText, serdesFor } from './contents.ts'

const MAX_LIMIT = 10_000
const PROGRESS_MS = 250
const TRANSACTIONS = {
  aborted: ', aborted, so read_committed drops it',
  unstable: ', held back by an open transaction',
  committed: '',
}

const traceOptions = (yargs: Argv) =>
  yargs
    .options(bootstrapServer)
    .positional('key', { type: 'string', describe: 'the whole key of the records' })
    .option('header', {
      type: 'string',
      nargs: 1,
      describe: 'find the records with this header, as name=value; a traceparent matches by its trace id',
    })
    .option('contains', {
      type: 'string',
      nargs: 1,
      describe: 'find the records with this text in key, value or a header, in any case',
    })
    .option('where', {
      type: 'string',
      nargs: 1,
      describe: 'find the records whose fields fit, such as "orderId = order-17"',
    })
    .option('topic', {
      type: 'string',
      array: true,
      nargs: 1,
      default: [],
      describe: 'search only this topic, or partitions such as orders:0,2; may be repeated',
    })
    .option('offset', {
      type: 'number',
      describe: 'find the record at this offset of --topic, and those with its key in all topics',
    })
    .option('limit', { type: 'number', default: 100, describe: 'list at most so many records, the newest' })
    .option('records', { type: 'boolean', default: false, describe: 'show the start of each value' })
    .options(jsonOption)
    .options(decodeOptions)
    .epilogue(
      'The exit code is 3 if some offsets were not searched or not decoded. With --json, the result has records, the numbers of offsets ' +
        'searched and remaining, and sentences in unread, unknown, removed and withSchemaIds. A record has topic, partition, offset, ' +
        'timestamp, atMs, the start of key and value, isCut, keyProblem, valueProblem, transaction (committed, aborted or unstable), writer or writerNote, readers, and ' +
        'groups with groupId, state, note and isUncertain.',
    )

type Arguments = ArgumentsOf<typeof traceOptions>

export const traceCommand = command(
  'trace [key]',
  'find the records with a key, header, text or field in all topics, with their writers and what each group did with them',
  traceOptions,
  async (args) => {
    const { key, header, contains, where, offset, topic, limit } = args
    if ([key, header, contains || where?.trim() || undefined, offset].filter((one) => one !== undefined).length !== 1)
      throw new CommandError(
        'Give one of these: a key, --header NAME=VALUE, --contains TEXT, --where FILTER, or --topic with --offset.',
      )
    if (offset !== undefined && (topic.length !== 1 || offset < 0))
      throw new CommandError('--offset needs one --topic, and counts from 0: --topic orders:1 --offset 3.')
    if (limit < 1 || limit > MAX_LIMIT) throw new CommandError(`--limit must be from 1 to ${MAX_LIMIT}, got ${limit}.`)
    await withClient(args.bootstrapServer, (client) => run(client, args), DOCTOR_CLIENT_ID)
  },
)

async function run(client: Client, args: Arguments): Promise<void> {
  const { trace } = await import('../../../tools/console/trace/trace.ts')
  const { clock } = client.system
  const wanted = await wantedOf(client, args)
  const serdes = (await serdesFor(args))()
  const topics = 'topic' in wanted ? [] : args.topic
  let shownMs = clock.monotonicMs()
  const onProgress = (searched: number, total: number) => {
    if (clock.monotonicMs() - shownMs < PROGRESS_MS) return
    shownMs = clock.monotonicMs()
    progress(`Searched ${withCommas(searched)} of ${count(total, 'offset')}. Ctrl-C shows what is found.`)
  }
  const stop = stopSignal()
  const interrupt = new AbortController()
  void stop.received.then(() => interrupt.abort())
  try {
    const result = await trace(client, wanted, {
      serdes,
      topics,
      limit: args.limit,
      signal: interrupt.signal,
      onProgress,
      namesSchemaIds: true,
    })
    progress('')
    process.stdout.write(args.json ? jsonOf(result) : textOf(result, args, clock.wallMs()))
    for (const note of args.json ? [] : [...result.unread, ...result.unknown]) warn(printable(note))
    if (!args.json && result.withSchemaIds) warn(printable(decodeHint(result.withSchemaIds)))
    if (result.unread.length > 0) process.exitCode = EXIT_NOT_CHECKED
  } catch (error) {
    throw error instanceof HttpError ? new CommandError(error.message) : error
  } finally {
    stop.resend()
  }
}

const decodeHint = (topics: readonly string[]): string =>
  `Records of ${listed(topics)} seem to have a schema id, and were searched as bytes. Add --decode to search them as JSON.`

async function wantedOf(client: Client, args: Arguments): Promise<Wanted> {
  const { key, header, contains, where, topic: topics, offset } = args
  if (key !== undefined) return { key }
  if (header !== undefined) {
    const [name, value] = keyValue('header', header)
    return { header: { name, value } }
  }
  if (offset === undefined) return { text: contains, where }
  const partitions = await namedPartitions(client, topics)
  const { topic, partition } = partitions[0]!
  if (partitions.length > 1)
    throw new CommandError(`--offset needs one partition, as in --topic ${topic}:${partition}.`)
  return { topic, partition, offset }
}

function jsonOf({ records, ...rest }: Trace): string {
  const shown = records.map((record) => {
    const { topic, partition, offset, timestamp, atMs, transaction, writer, writerNote, groups, readers } = record
    const place = { topic, partition, offset, timestamp, atMs, transaction }
    return { ...place, ...contentsJson(record), writer, writerNote, groups, readers }
  })
  return `${printable(JSON.stringify({ records: shown, ...rest }))}\n`
}

function nothingText({ searched, unread, removed }: Trace, { key, header, contains, where }: Arguments): string {
  const among = `among ${count(searched, 'offset')}${unread.length > 0 ? ', but not all were searched' : ''}`
  const content = [contains && `that contains ${contains}`, where && `where ${where}`].filter(Boolean).join(' and ')
  const sought = key !== undefined ? `key ${key}` : header !== undefined ? `header ${header}` : `record ${content}`
  const hint = key !== undefined && 'To search values and headers too, use --contains TEXT, or --where "FIELD = VALUE".'
  return [`Found no ${sought} ${among}.`, removed, hint].map((line) => (line ? `${printable(line)}\n` : '')).join('')
}

function textOf(result: Trace, args: Arguments, nowMs: number): string {
  const { records } = result
  if (records.length === 0) return nothingText(result, args)
  const hasWriters = records.some(({ writer }) => writer !== null)
  const [first, ...others] = records.map((record) =>
    [
      timeOf(record.atMs, nowMs),
      `${partitionKey(record)}, offset ${record.offset}${record.transaction ? TRANSACTIONS[record.transaction] : ''}`,
      ...(args.key === undefined ? [partText(record, 'key')] : []),
      ...(hasWriters ? [writerText(record)] : []),
      groupsText(record),
      ...(args.records ? [partText(record, 'value')] : []),
    ].map(printable),
  )
  return table(first!, others)
}

const writerText = ({ writer }: TracedRecord): string =>
  writer === null ? 'writer unknown' : `from ${writer.clientId || 'a client without an id'}`

function groupsText({ groups, readers }: TracedRecord): string {
  const states = groups.map(({ groupId, state, note }) => `${groupId}: ${state}${note === null ? '' : ` (${note})`}`)
  const outside = readers.length > 0 ? `; received without a group by ${listed(readers)}` : ''
  return (states.join(', ') || 'no group reads this topic') + outside
}
