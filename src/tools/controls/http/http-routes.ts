import type { Fault } from '../../../api/faults/fault.ts'
import { ownLoopTurn } from '../../../base/system/loop-turns.ts'
import { checkEmbeddedJson } from '../../../http/body.ts'
import { type Endpoint, endpointsOf } from '../../../http/endpoint.ts'
import { type InputOf, optional, required } from '../../../http/fields.ts'
import { PagedList } from '../../../http/long-reply.ts'
import { boolean, integer, list, object } from '../../../http/shape.ts'
import type { FindingKind } from '../../findings/finding.ts'
import { DEFAULT_TIMEOUT_MS } from '../../local-cluster/waits.ts'
import type { Decoding } from '../../records/decode-parts.ts'
import type { ReadParts } from '../../records/read-parts.ts'
import { parseWithRecords } from '../../records/record-file.ts'
import { NO_FORMATS, PARTS, type StatedFormats, type StatedTopic, statedOf } from '../../records/stated-formats.ts'
import type { ChaosTimeline } from '../chaos-timeline.ts'
import type { BrokerControls, EventSelection, ProducedRecord, RunningNode, TestControls } from '../controls.ts'
import { memberOf } from '../members.ts'
import type { LoggedRecord } from '../messages.ts'
import { columnsJsonOf, decodedJsonOf, partsJsonOf, recordJsonOf, textJsonOf } from '../remote/message-json.ts'
import type { TopicSettings } from '../typed-topic.ts'
import type { MessagePages, PagedReads, PageOptions, ReadPage } from '../waits/message-waits.ts'
import { CHAOS_ROUTES, type HttpChaos } from './chaos-routes.ts'
import { ref } from './http-schemas.ts'
import { ANSWER_ROUTE, asking, IDLE, TEST_ROUTES, type WithTests } from './test-routes.ts'

/** The broker or cluster that a test controls through the HTTP routes in this file. */
export interface Controlled extends WithTests {
  readonly controls: TestControls
  readonly waitTimeoutMs?: number | undefined
  readonly formats?: StatedFormats
  /** The console lacks this function, and does not serve the route that needs it. */
  readonly produce?: (topic: string, records: unknown, create?: TopicSettings) => Promise<ProducedRecord[]>
  /** Reads a topic in pages. The console lacks this, and does not serve the routes that need it. */
  readonly reads?: Pick<PagedReads, 'messages' | 'changes'>
  /**
   * Returns the nodes that a test can stop and start. This function is defined only if the whole cluster runs in this
   * process.
   */
  readonly members: (() => readonly RunningNode[]) | undefined
  /** Undefined for a cluster. */
  readonly broker?: BrokerControls | undefined
  /** Returns the timeline of the current or most recent chaos test, for display in the web console. */
  readonly timeline?: () => ChaosTimeline | undefined
  /** The methods that control failure injection in a cluster that runs in this process. */
  readonly chaos?: HttpChaos | undefined
}

export type ControlEndpoint = Endpoint<Controlled>

interface Command {
  /** The subcommand of `odradek control` that calls this route. */
  readonly command: string
}

const command = endpointsOf<Controlled, Command>()
const endpoint = endpointsOf<Controlled, unknown>()

const MAX_RECORDS_BYTES = 32 * 1024 * 1024

const TIMEOUT = optional('integer', 'Milliseconds to wait; default 10,000.')

const namesIn = (text: string | undefined): string[] | undefined => (text === '' ? [] : text?.split(','))

const FAULT_FIELDS = {
  api: required('string', 'Name of the API, such as Produce.'),
  error: optional('string', 'Error to answer with, such as NOT_ENOUGH_REPLICAS.'),
  delayMs: optional('integer', 'Milliseconds to wait before the request is handled.'),
  disconnect: optional('boolean', 'Close the connection instead of an answer.'),
  handled: optional('boolean', 'Handle the request, and only lose or replace its answer.'),
  topic: optional('string', 'Only requests that name this topic.'),
  partition: optional('integer', 'Only this partition of the topic.'),
  clientId: optional('string', 'Selects only the requests with this client id.'),
  times: optional('integer', 'Number of requests after which the fault ends.'),
  probability: optional('number', 'Share of the requests that are affected, 0 to 1.'),
  seed: optional('integer', 'Chooses the same requests in each run.'),
}

const shown = ({ id, description, hits }: Fault) => ({ id, description, hits })

function addFault({ controls: { faults } }: Controlled, input: InputOf<typeof FAULT_FIELDS>) {
  const { api, error, delayMs, disconnect, ...options } = input
  const chosen = [error, delayMs, disconnect || undefined].filter((value) => value !== undefined)
  if (chosen.length !== 1)
    throw new TypeError('a fault is one of three: an error, a delay in milliseconds, or disconnect')
  if (error !== undefined) return shown(faults.error(api, error, options))
  return shown(delayMs === undefined ? faults.disconnect(api, options) : faults.delay(api, delayMs, options))
}

const READ_FIELDS = {
  latest: optional('boolean', 'Only the newest record of each key in each partition, without deleted keys.'),
  format: optional(
    'string',
    "text (the default); records for all headers, and bytes as base64; decoded for JSON, by the topic's formats and the schema registry. The packages for tests use the formats that end with parts or columns.",
  ),
}

const MESSAGES_FIELDS = {
  count: optional('integer', 'Number of records to wait for; default 0.'),
  timeoutMs: TIMEOUT,
  ...READ_FIELDS,
}

const CHANGES_FIELDS = { cursor: optional('integer', 'The cursor of the last answer.'), ...READ_FIELDS }

const MESSAGE_LIST = list({ anyOf: [ref('Message'), ref('Record'), ref('DecodedMessage'), ref('Columns')] })

type MessageFormat = readonly [Decoding | undefined, (page: ReadPage) => unknown[]]

const each =
  (jsonOf: (record: LoggedRecord, parts: ReadParts) => unknown): MessageFormat[1] =>
  ({ records, parts }) =>
    records.map((record, at) => jsonOf(record, parts?.[at] ?? {}))

const inColumns: MessageFormat[1] = ({ records, parts }) => [columnsJsonOf(records, parts)]

const MESSAGE_FORMATS: Readonly<Record<string, MessageFormat>> = {
  text: [undefined, each(textJsonOf)],
  records: [undefined, each(recordJsonOf)],
  columns: [undefined, inColumns],
  decoded: ['schemas-or-json', each(decodedJsonOf)],
  'decoded-columns': ['schemas-or-json', inColumns],
  'decoded-parts': ['schemas', each(partsJsonOf)],
  'typed-parts': ['typed', each(partsJsonOf)],
  'typed-key-parts': ['typed-key', each(partsJsonOf)],
  'typed-value-parts': ['typed-value', each(partsJsonOf)],
  'typed-none-parts': ['typed-none', each(partsJsonOf)],
}

function readingOf(format = 'text'): Pick<PageOptions, 'decode' | 'logsNotes'> {
  if (!Object.hasOwn(MESSAGE_FORMATS, format))
    throw new TypeError(`format must be text, records or decoded, got ${format}`)
  return { decode: MESSAGE_FORMATS[format]![0], logsNotes: format === 'decoded' }
}

async function listOf({ pages }: MessagePages, format = 'text'): Promise<PagedList> {
  const [decode, jsonOf] = MESSAGE_FORMATS[format]!
  // A record that cannot be decoded must be found before the status is sent.
  if (decode) for await (const _ of pages()) await ownLoopTurn()
  return new PagedList(async function* () {
    for await (const page of pages()) yield jsonOf(page)
  })
}

const FIELDS_OF_PARTS = PARTS.map((part) => ({
  part,
  names: {
    encoding: `${part}Encoding`,
    original: `${part}Original`,
    subject: `${part}Subject`,
    format: `${part}Format`,
  },
}))

/**
 * Rejects record keys and values that are strings containing too many JSON values. Only strings that a format or a
 * schema may encode are checked, since only those strings are parsed as JSON. The limits on the request body do not cover
 * this case, because those limits count each string as a single value.
 */
async function checkTextsToEncode(records: readonly unknown[], stated: StatedTopic): Promise<void> {
  for (const record of records as readonly (Record<string, unknown> | null)[]) {
    for (const { part, names } of FIELDS_OF_PARTS) {
      const [text, encoding, original] = [record?.[part], record?.[names.encoding], record?.[names.original]]
      const subject = record?.[names.subject]
      const isParsed =
        encoding !== 'base64' &&
        (subject || record?.[names.format] || original || stated[part] || (record?.typed && encoding))
      if (isParsed && typeof text === 'string')
        await checkEmbeddedJson(`a ${part} with a ${subject ? 'subject' : 'format'}`, text)
      const { base64 } = (original ?? {}) as { base64?: unknown }
      if (typeof base64 === 'string')
        await checkEmbeddedJson(`the original of a ${part}`, Buffer.from(base64, 'base64'))
    }
  }
}

const NODE_ACTIONS = [
  ['kill', 'Ends a node of a cluster as kill -9 does.'],
  ['stop', 'Stops a node of a cluster after it has handed over its leadership.'],
  ['start', 'Starts a node of a cluster again, and returns when it serves clients and is in sync.'],
  ['isolate', 'Cuts the connections between a node of a cluster and the other nodes.'],
  ['heal', 'Ends the isolation of a node, and returns when it is in sync.'],
  ['stall', 'Makes a broker of a cluster stop fetching as a follower, while it stays alive.'],
  ['release', 'Lets a stalled broker fetch again, and returns when it is in sync.'],
] as const

function nodesOf({ members }: Controlled): readonly RunningNode[] {
  const nodes = members?.() ?? []
  if (nodes.length > 0) return nodes
  throw new RangeError('only a cluster in one process has nodes to control: use --brokers or startCluster')
}

const shownNode = ({ id, roles, port, bootstrapServers, isRunning, isStalled }: RunningNode) => ({
  id,
  roles,
  port,
  bootstrapServers: roles.includes('broker') ? bootstrapServers : null,
  isRunning,
  isStalled,
})

const NODE_ROUTES = NODE_ACTIONS.map(([action, doc]) =>
  command({
    command: `${action}-node`,
    method: 'POST',
    path: `/nodes/{id}/${action}`,
    doc,
    returns: ref('Node'),
    run: async (controlled, _input, path) => {
      const node = memberOf(nodesOf(controlled), path.id)
      await node[action]()
      return shownNode(node)
    },
  }),
)

const BROKER_ACTIONS = [
  ['restart', 'Stops a single broker, starts it again with its data and ports, and returns when it serves clients.'],
  ['pause', 'Makes a single broker stop reading from and writing to its clients, which stay connected.'],
  ['unpause', 'Ends the pause of a single broker.'],
] as const

const BROKER_ROUTES = BROKER_ACTIONS.map(([action, doc]) =>
  command({
    command: action,
    method: 'POST',
    path: `/broker/${action}`,
    doc,
    returns: ref('Nothing'),
    run: async ({ broker }) => {
      if (!broker) throw new RangeError(`${action} is for a single broker: in a cluster, stop and start its nodes`)
      await broker[action]()
      return {}
    },
  }),
)

export const ROUTES: readonly (ControlEndpoint & Command)[] = [
  command({
    command: 'faults',
    method: 'GET',
    path: '/faults',
    doc: 'Lists the faults in effect.',
    returns: list(ref('Fault')),
    run: ({ controls: { faults } }) => faults.list().map(shown),
  }),
  command({
    command: 'add-fault',
    method: 'POST',
    path: '/faults',
    doc: 'Makes the broker answer some requests with an error, late or not at all.',
    fields: FAULT_FIELDS,
    returns: ref('Fault'),
    run: addFault,
  }),
  command({
    command: 'wait-for-fault',
    method: 'GET',
    path: '/faults/{id}',
    doc: 'Returns a fault when it has affected at least `hits` requests.',
    fields: { hits: optional('integer', 'Number of requests to wait for; default 0.'), timeoutMs: TIMEOUT },
    returns: ref('Fault'),
    run: async (
      { controls: { faults }, waitTimeoutMs = DEFAULT_TIMEOUT_MS },
      { hits = 0, timeoutMs = waitTimeoutMs },
      path,
    ) => {
      const fault = faults.find(Number(path.id))
      await fault.hit(hits, { timeoutMs })
      return shown(fault)
    },
  }),
  command({
    command: 'remove-fault',
    method: 'DELETE',
    path: '/faults/{id}',
    doc: 'Removes a fault.',
    returns: ref('Fault'),
    run: ({ controls: { faults } }, _input, path) => {
      const fault = faults.find(Number(path.id))
      fault.remove()
      return shown(fault)
    },
  }),
  command({
    command: 'remove-faults',
    method: 'DELETE',
    path: '/faults',
    doc: 'Removes all faults.',
    returns: list(ref('Fault')),
    run: ({ controls: { faults } }) => {
      faults.clear()
      return []
    },
  }),
  command({
    command: 'time',
    method: 'GET',
    path: '/clock',
    doc: 'Returns the time of records, groups and transactions.',
    returns: ref('Clock'),
    run: ({ controls: { clock } }) => ({ now: clock.now }),
  }),
  command({
    command: 'advance',
    method: 'POST',
    path: '/clock',
    doc: 'Sets the clock forward.',
    fields: {
      advance: required('string', 'A duration such as 90s, 2h or 7d.'),
      keepSessions: optional('boolean', 'The members of groups keep their sessions.'),
    },
    returns: ref('Clock'),
    run: async ({ controls: { clock } }, { advance, keepSessions = false }) => {
      await clock.advance(advance, { keepSessions })
      return { now: clock.now }
    },
  }),
  command({
    command: 'clear',
    method: 'POST',
    path: '/clear',
    doc: 'Removes the records of topics while their clients keep running, ends the faults, and forgets what clients did.',
    fields: { topics: optional('string', 'Topics, separated by commas; default: all.'), timeoutMs: TIMEOUT },
    returns: ref('Nothing'),
    run: async ({ controls }, { topics, ...wait }) => {
      await controls.clear({ ...wait, topics: topics?.split(',') })
      return {}
    },
  }),
  command({
    command: 'reset',
    method: 'POST',
    path: '/reset',
    doc: 'Deletes topics, groups, open transactions and faults, creates the topics of the start again with their seeds, and sets the clock to the real time.',
    fields: { nodes: optional('boolean', 'First heals and starts all nodes of a cluster, and waits for full ISRs.') },
    returns: ref('Nothing'),
    run: async ({ controls }, options) => {
      await controls.reset(options)
      return {}
    },
  }),
  command({
    command: 'messages',
    method: 'GET',
    path: '/topics/{topic}/messages',
    doc: 'Returns the committed records of a topic, when it has at least `count`.',
    fields: MESSAGES_FIELDS,
    returns: MESSAGE_LIST,
    run: async ({ reads }, { format, ...wait }, { topic }) =>
      listOf(await reads!.messages(topic, { ...wait, ...readingOf(format) }), format),
  }),
  command({
    command: 'wait-for-group',
    method: 'GET',
    path: '/groups/{group}',
    doc: 'Returns a group when all its members have their partitions and their positions.',
    fields: {
      members: optional('integer', 'Number of members to wait for; default 1.'),
      service: optional('boolean', 'Declares the group as a service: later waits fail while it is gone.'),
      timeoutMs: TIMEOUT,
    },
    returns: ref('Group'),
    run: ({ controls }, options, { group }) => controls.waitForGroup(group, options),
  }),
  command({
    command: 'expect-stop',
    method: 'POST',
    path: '/groups/{group}/expect-stop',
    doc: 'Lets a group leave or die without failing a wait, until a new member joins it.',
    returns: ref('Nothing'),
    run: async ({ controls }, _input, { group }) => {
      await controls.expectStop(group)
      return {}
    },
  }),
  command({
    command: 'wait-for-no-lag',
    method: 'GET',
    path: '/groups/{group}/lag',
    doc: 'Returns the offsets of a group when it has committed all records of its topics.',
    fields: {
      topics: optional('string', 'Topics, separated by commas; default: the topics of the group.'),
      timeoutMs: TIMEOUT,
    },
    returns: list(ref('CommittedOffset')),
    run: ({ controls }, { topics, ...wait }, { group }) =>
      controls.waitForNoLag(group, { ...wait, ...(topics && { topics: topics.split(',') }) }),
  }),
  command({
    command: 'wait-for-idle',
    method: 'GET',
    path: '/idle',
    doc: 'Returns when all groups have committed all records, no transaction is open, and nothing is being written.',
    fields: {
      groups: optional('string', 'Groups, separated by commas, or empty for none; default: all that have members.'),
      ignoreTopics: optional('string', 'Topics whose lag and writes do not count, separated by commas.'),
      quietMs: optional('integer', 'Milliseconds without writes after the last commit; default 100.'),
      timeoutMs: TIMEOUT,
      idle: IDLE,
    },
    returns: ref('Asking'),
    run: (context, { groups, ignoreTopics, idle, ...wait }) => {
      const options = { ...wait, ignoreTopics: namesIn(ignoreTopics), groups: namesIn(groups) }
      if (!idle) return context.controls.waitForIdle(options).then(() => ({}))
      return asking(context, idle, (tests, asked) => tests.waitForIdle(options, asked).then(() => ({})))
    },
  }),
  command({
    command: 'wait-for-partition',
    method: 'GET',
    path: '/topics/{topic}/partitions/{partition}',
    doc: 'Returns the leader and the ISR of a partition when they are as given.',
    fields: {
      leader: optional('number', 'Id of the leader, or -1 for none; without `isr`, any leader by default.'),
      isr: optional('string', 'Ids of exactly the brokers that are in sync, separated by commas.'),
      timeoutMs: TIMEOUT,
    },
    returns: ref('Partition'),
    run: ({ controls }, { isr, ...wait }, { topic, partition }) =>
      controls.waitForPartition(topic, Number(partition), {
        ...wait,
        isr: isr?.split(',').filter(Boolean).map(Number),
      }),
  }),
  command({
    command: 'move-leader',
    method: 'POST',
    path: '/topics/{topic}/leader',
    doc: 'Makes the replica on a node the leader of a partition.',
    fields: {
      partition: required('integer', 'Partition of the topic.'),
      nodeId: required('integer', 'Id of the node.'),
    },
    returns: ref('Nothing'),
    run: async ({ controls }, { partition, nodeId }, path) => {
      await controls.moveLeader(path.topic, partition, nodeId)
      return {}
    },
  }),
  command({
    command: 'snapshot',
    method: 'POST',
    path: '/snapshots/{name}',
    doc: 'Keeps topics, committed records and group offsets in memory.',
    returns: ref('Nothing'),
    run: async ({ controls }, _input, path) => {
      await controls.snapshot(path.name)
      return {}
    },
  }),
  command({
    command: 'restore',
    method: 'POST',
    path: '/snapshots/{name}/restore',
    doc: 'Replaces all topics and groups by those of a snapshot.',
    returns: ref('Nothing'),
    run: async ({ controls }, _input, path) => {
      await controls.restore(path.name)
      return {}
    },
  }),
  command({
    command: 'requests',
    method: 'GET',
    path: '/requests',
    doc: 'Returns the last 100 requests of each client and API.',
    fields: {
      clientId: optional('string', 'Selects only the requests with this client id.'),
      api: optional('string', 'Only requests of this API, such as Produce.'),
    },
    returns: list(ref('Request')),
    run: ({ controls: { activity } }, filter) => activity.requests(filter),
  }),
  command({
    command: 'events',
    method: 'GET',
    path: '/events',
    doc: 'Returns what has happened, as odradek watch --json prints it.',
    fields: {
      topic: optional('string', 'Only the events of this topic.'),
      groupId: optional('string', 'Only the events of this group.'),
      clientId: optional('string', 'Only the events of this client id.'),
      kind: optional('string', 'Only the events of this kind, such as wrote.'),
      withTools: optional('boolean', 'Includes the console and the commands that only look.'),
    },
    returns: list(ref('Event')),
    run: ({ controls: { activity } }, filter) => activity.events(filter as EventSelection),
  }),
  command({
    command: 'findings',
    method: 'GET',
    path: '/findings',
    doc: 'Returns what goes wrong, with the evidence and what to change.',
    fields: { ignore: optional('string', 'Kinds of findings to leave out, separated by commas.') },
    returns: list(ref('Finding')),
    run: ({ controls }, { ignore }) =>
      controls.findings({ ignore: ignore ? (ignore.split(',') as FindingKind[]) : [] }),
  }),
  command({
    command: 'report',
    method: 'GET',
    path: '/report',
    doc: 'Returns a screen of text for a failed test: its likely cause, and what was written, received and committed.',
    returns: ref('Report'),
    run: async ({ controls }) => ({ text: await controls.report() }),
  }),
  command({
    command: 'clients',
    method: 'GET',
    path: '/clients',
    doc: 'Returns the connected clients with their software.',
    returns: list(ref('Client')),
    run: ({ controls: { activity } }) => activity.clients(),
  }),
  command({
    command: 'group-events',
    method: 'GET',
    path: '/groups/{group}/events',
    doc: 'Returns the joins and rebalances of a group with their reasons.',
    returns: list(ref('GroupEvent')),
    run: ({ controls: { activity } }, _input, path) => activity.groupEvents(path.group),
  }),
  command({
    command: 'producers',
    method: 'GET',
    path: '/producers',
    doc: 'Returns the idempotent and transactional producers of each partition.',
    returns: list(ref('Producer')),
    run: ({ controls: { activity } }) => activity.producers(),
  }),
  command({
    command: 'transactions',
    method: 'GET',
    path: '/transactions',
    doc: 'Returns the transactional ids with their last transactions.',
    returns: list(ref('Transaction')),
    run: ({ controls: { activity } }) => activity.transactions(),
  }),
  command({
    command: 'nodes',
    method: 'GET',
    path: '/nodes',
    doc: 'Lists the nodes of a cluster.',
    returns: list(ref('Node')),
    run: (controlled) => nodesOf(controlled).map(shownNode),
  }),
  ...NODE_ROUTES,
  ...BROKER_ROUTES,
  ...TEST_ROUTES,
]

/**
 * All HTTP routes through which a test controls the broker, including those for chaos runs and for producing records.
 */
export const ALL_ROUTES: readonly ControlEndpoint[] = [
  ...ROUTES,
  ...CHAOS_ROUTES,
  ANSWER_ROUTE,
  endpoint({
    method: 'GET',
    path: '/topics/{topic}/changes',
    doc: 'Returns the records since the answer that had this cursor. With isWhole they are all records, and replace the earlier ones.',
    fields: CHANGES_FIELDS,
    returns: object({ cursor: integer, isWhole: boolean, records: MESSAGE_LIST }),
    run: async ({ reads }, { cursor, format, ...options }, { topic }) => {
      const { pages, ...head } = await reads!.changes(topic, cursor, { ...options, ...readingOf(format) })
      return new PagedList((await listOf({ pages }, format)).pages, { head, field: 'records' })
    },
  }),
  endpoint({
    method: 'POST',
    path: '/topics/{topic}/messages',
    doc: 'Writes records, and returns their partitions and offsets.',
    fields: {
      records: { ...required('array', 'Such as [{"key":"a","value":"b"}].'), items: ref('NewRecord') },
      create: optional('object', 'The partitions, replicationFactor and config with which a missing topic is created.'),
    },
    maxBodyBytes: MAX_RECORDS_BYTES,
    parse: parseWithRecords,
    returns: list(ref('ProducedRecord')),
    run: async ({ produce, formats = NO_FORMATS }, { records, create }, { topic }) => {
      await checkTextsToEncode(records, statedOf(formats, topic))
      return produce!(topic, records, create)
    },
  }),
]
