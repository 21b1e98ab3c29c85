import type { Fault, FaultOptions } from '../api/faults/fault.ts'
import type { Timers } from '../base/time.ts'
import type { TestControls } from './controls.ts'
import { waitFor } from './wait-for.ts'

/** A request for a route: parts of the path by name, query and decoded body. */
interface RouteRequest {
  readonly path: Readonly<Record<string, string>>
  readonly query: Readonly<Record<string, string>>
  readonly body: Readonly<Record<string, unknown>>
}

export interface Field {
  readonly type: 'string' | 'integer' | 'number' | 'boolean'
  readonly doc: string
  readonly required?: boolean
}

export interface Route {
  /** Name in `odradek control`. */
  readonly command: string
  readonly method: 'GET' | 'POST' | 'DELETE'
  /** Parts in braces are parameters. */
  readonly path: string
  readonly doc: string
  readonly query?: Readonly<Record<string, Field>>
  readonly body?: Readonly<Record<string, Field>>
  /** Returns the response as JSON. */
  run(controls: TestControls, request: RouteRequest, timers: Timers): unknown
}

const TIMEOUT: Field = { type: 'integer', doc: 'Milliseconds to wait; default 10,000.' }

const FAULT_FIELDS = {
  api: { type: 'string', doc: 'Name of the API, such as Produce.', required: true },
  error: { type: 'string', doc: 'Error to answer with, such as NOT_ENOUGH_REPLICAS.' },
  delayMs: { type: 'integer', doc: 'Milliseconds to wait before the request is handled.' },
  disconnect: { type: 'boolean', doc: 'Close the connection instead of an answer.' },
  handled: { type: 'boolean', doc: 'Handle the request, and only lose or replace its answer.' },
  topic: { type: 'string', doc: 'Only requests that name this topic.' },
  partition: { type: 'integer', doc: 'Only this partition of the topic.' },
  clientId: { type: 'string', doc: 'Only requests of this client.' },
  times: { type: 'integer', doc: 'Number of requests after which the fault ends.' },
  probability: { type: 'number', doc: 'Share of the requests that are affected, 0 to 1.' },
  seed: { type: 'integer', doc: 'Chooses the same requests in each run.' },
} as const satisfies Record<string, Field>

const shown = ({ id, description, hits }: Fault) => ({ id, description, hits })

type FaultRequest = FaultOptions & {
  readonly api: string
  readonly error?: string
  readonly delayMs?: number
  readonly disconnect?: boolean
}

function addFault({ faults }: TestControls, { body }: RouteRequest): unknown {
  const { api, error, delayMs, disconnect, ...options } = body as unknown as FaultRequest
  const chosen = [error, delayMs, disconnect || undefined].filter((value) => value !== undefined)
  if (chosen.length !== 1)
    throw new TypeError('a fault is one of three: an error, a delay in milliseconds, or disconnect')
  if (error !== undefined) return shown(faults.error(api, error, options))
  return shown(delayMs === undefined ? faults.disconnect(api, options) : faults.delay(api, delayMs, options))
}

export const ROUTES: readonly Route[] = [
  {
    command: 'faults',
    method: 'GET',
    path: '/faults',
    doc: 'Lists the faults in effect.',
    run: ({ faults }) => faults.list().map(shown),
  },
  {
    command: 'add-fault',
    method: 'POST',
    path: '/faults',
    doc: 'Makes the broker answer some requests with an error, late or not at all.',
    body: FAULT_FIELDS,
    run: addFault,
  },
  {
    command: 'wait-for-fault',
    method: 'GET',
    path: '/faults/{id}',
    doc: 'Returns a fault when it has affected at least `hits` requests.',
    query: { hits: { type: 'integer', doc: 'Number of requests to wait for; default 0.' }, timeoutMs: TIMEOUT },
    run: ({ faults }, { path, query }, timers) => {
      const fault = faults.find(Number(path.id))
      const look = () => (fault.hits >= Number(query.hits ?? 0) ? shown(fault) : undefined)
      return waitFor(timers, look, () => `fault ${fault.id} has affected ${fault.hits} requests`, timeout(query))
    },
  },
  {
    command: 'remove-fault',
    method: 'DELETE',
    path: '/faults/{id}',
    doc: 'Removes a fault.',
    run: ({ faults }, { path }) => {
      const fault = faults.find(Number(path.id))
      fault.remove()
      return shown(fault)
    },
  },
  {
    command: 'remove-faults',
    method: 'DELETE',
    path: '/faults',
    doc: 'Removes all faults.',
    run: ({ faults }) => {
      faults.clear()
      return []
    },
  },
  {
    command: 'time',
    method: 'GET',
    path: '/clock',
    doc: 'Returns the time of records, groups and transactions.',
    run: ({ clock }) => ({ now: clock.now }),
  },
  {
    command: 'advance',
    method: 'POST',
    path: '/clock',
    doc: 'Sets the clock forward.',
    body: { advance: { type: 'string', doc: 'A duration such as 90s, 2h or 7d.', required: true } },
    run: async ({ clock }, { body }) => {
      await clock.advance(body.advance as string)
      return { now: clock.now }
    },
  },
  {
    command: 'reset',
    method: 'POST',
    path: '/reset',
    doc: 'Deletes topics, groups, open transactions and faults, and creates the topics of the start again; the clock gets the real time.',
    run: async (controls) => {
      await controls.reset()
      return {}
    },
  },
  {
    command: 'messages',
    method: 'GET',
    path: '/topics/{topic}/messages',
    doc: 'Returns the committed records of a topic, when it has at least `count`.',
    query: { count: { type: 'integer', doc: 'Number of records to wait for; default 0.' }, timeoutMs: TIMEOUT },
    run: (controls, { path, query }) =>
      query.count === undefined
        ? controls.messages(path.topic!)
        : controls.waitForMessages(path.topic!, Number(query.count), timeout(query)),
  },
  {
    command: 'wait-for-group',
    method: 'GET',
    path: '/groups/{group}',
    doc: 'Returns a group when all its members have their partitions.',
    query: { members: { type: 'integer', doc: 'Number of members to wait for; default 1.' }, timeoutMs: TIMEOUT },
    run: (controls, { path, query }) =>
      controls.waitForGroup(path.group!, {
        ...timeout(query),
        ...(query.members === undefined ? {} : { members: Number(query.members) }),
      }),
  },
  {
    command: 'move-leader',
    method: 'POST',
    path: '/topics/{topic}/leader',
    doc: 'Makes the replica on a node the leader of a partition.',
    body: {
      partition: { type: 'integer', doc: 'Partition of the topic.', required: true },
      nodeId: { type: 'integer', doc: 'Id of the node.', required: true },
    },
    run: async (controls, { path, body }) => {
      const { partition, nodeId } = body as { partition: number; nodeId: number }
      await controls.moveLeader(path.topic!, partition, nodeId)
      return {}
    },
  },
  {
    command: 'snapshot',
    method: 'POST',
    path: '/snapshots/{name}',
    doc: 'Keeps topics, committed records and group offsets in memory.',
    run: async (controls, { path }) => {
      await controls.snapshot(path.name)
      return {}
    },
  },
  {
    command: 'restore',
    method: 'POST',
    path: '/snapshots/{name}/restore',
    doc: 'Replaces everything by what there was at the snapshot.',
    run: async (controls, { path }) => {
      await controls.restore(path.name)
      return {}
    },
  },
  {
    command: 'requests',
    method: 'GET',
    path: '/requests',
    doc: 'Returns the last 100 requests of each client.',
    query: {
      clientId: { type: 'string', doc: 'Only those of this client.' },
      api: { type: 'string', doc: 'Only those of this API, such as Produce.' },
    },
    run: ({ activity }, { query }) => activity.requests(query),
  },
  {
    command: 'clients',
    method: 'GET',
    path: '/clients',
    doc: 'Returns the connected clients with their software.',
    run: ({ activity }) => activity.clients(),
  },
  {
    command: 'group-events',
    method: 'GET',
    path: '/groups/{group}/events',
    doc: 'Returns the joins and rebalances of a group with their reasons.',
    run: ({ activity }, { path }) => activity.groupEvents(path.group),
  },
  {
    command: 'producers',
    method: 'GET',
    path: '/producers',
    doc: 'Returns the idempotent and transactional producers of each partition.',
    run: ({ activity }) => activity.producers(),
  },
  {
    command: 'transactions',
    method: 'GET',
    path: '/transactions',
    doc: 'Returns the transactional ids with their last transactions.',
    run: ({ activity }) => activity.transactions(),
  },
]

const timeout = ({ timeoutMs }: RouteRequest['query']) =>
  timeoutMs === undefined ? {} : { timeoutMs: Number(timeoutMs) }

/** All but the first have the reason in `error`. */
const RESPONSES = {
  200: { description: 'Done.' },
  400: { description: 'The request is wrong.' },
  401: { description: 'The broker has a token, and the request does not.' },
  403: { description: 'The request comes from a web page or, without a token, not from this machine.' },
  504: { description: 'What was waited for did not happen in time.' },
}

/** Describes the routes for programs, in OpenAPI 3.1. */
export function openApi(version: string): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const { method, path, doc, query = {}, body } of ROUTES) {
    const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({
      name,
      in: 'path',
      required: true,
      schema: { type: name === 'id' ? 'integer' : 'string' },
    }))
    const inQuery = Object.entries(query).map(([name, field]) => ({
      name,
      in: 'query',
      description: field.doc,
      schema: { type: field.type },
    }))
    paths[path] ??= {}
    paths[path][method.toLowerCase()] = {
      summary: doc,
      parameters: [...inPath, ...inQuery],
      ...(body && { requestBody: { required: true, content: { 'application/json': { schema: schemaOf(body) } } } }),
      responses: RESPONSES,
    }
  }
  return { openapi: '3.1.0', info: { title: 'Odradek in tests', version }, paths }
}

const schemaOf = (fields: Readonly<Record<string, Field>>) => ({
  type: 'object',
  required: Object.keys(fields).filter((name) => fields[name]!.required),
  properties: Object.fromEntries(
    Object.entries(fields).map(([name, { type, doc }]) => [name, { type, description: doc }]),
  ),
})
