import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import t from 'tap'
import { API_KEY, type ApiKey, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { decodeRequestHeader } from '../../protocol/frame.ts'
import { BROKER_LIMITS, REQUEST_LIMITS } from '../../protocol/request-limits.ts'
import { decodeInSteps } from '../../protocol/schema/decode-in-steps.ts'
import { runSteps } from '../../protocol/steps.ts'
import { DIVISIONS, inParts } from '../../src/api/dispatch/in-parts.ts'
import { withElementBudget } from '../../src/api/dispatch/large-requests.ts'
import type { DecodedRequest } from '../../src/api/dispatch/respond.ts'
import { CloseConnection } from '../../src/api/handler.ts'
import type { Services } from '../../src/api/services.ts'
import { SHARED_MS } from '../../src/base/scheduling/turn-times.ts'
import type { RequestUsage } from '../../src/quota/request-usage.ts'
import { arraysOf, extremeRequest } from './extreme-requests.ts'
import { rawRequest, requestBytes, SERVED, TestBroker } from './harness.ts'

function decode(bytes: Buffer): unknown {
  const { api, version, body } = decodeRequestHeader(bytes.subarray(4))
  return api.request.decode(body, version)
}

/** Returns an encoded Metadata v1 request with `count` empty topic names. */
function metadataOf(count: number): Buffer {
  const body = Buffer.alloc(4 + 2 * count)
  body.writeInt32BE(count)
  return rawRequest(API_KEY.METADATA, 1, 1, body)
}

t.test('a request with too many array elements is refused, and the error message names the limit', async (t) => {
  t.throws(() => decode(metadataOf(REQUEST_LIMITS.elements + 1)), { message: 'more than 1000000 elements in arrays' })
  const topics = [{ name: 'x'.repeat(30_000), partitionIndexes: Array(40_000).fill(0) }]
  t.throws(() => decode(requestBytes(API_KEY.DESCRIBE_PRODUCERS, 0, { topics })), { message: /product is 1073741824/ })
  const broker = await TestBroker.start(t)
  const wire = await broker.connect()
  wire.write(metadataOf(REQUEST_LIMITS.elements + 1))
  await wire.closed
  t.ok(await broker.isResponding())
})

t.test(
  "a request with too many array elements is accepted only if the broker can split it into smaller requests, or if it is a follower's Fetch",
  async (t) => {
    const broker = await TestBroker.start(t)
    const numbers = (count: number) => Array.from({ length: count }, (_, index) => index)
    const half = REQUEST_LIMITS.pieceElements / 2
    const producers = async (...counts: number[]) => {
      const topics = counts.map((count) => ({ name: 'a', partitionIndexes: numbers(count) }))
      return (await broker.connect()).send(API_KEY.DESCRIBE_PRODUCERS, 0, { topics })
    }
    t.same(
      (await producers(half, half + 1)).topics.map(({ partitions }) => partitions.length),
      [half, half + 1],
    )
    await t.rejects(producers(2 * half + 1), /closed/)
    const fetch = async (replicaId: number) => {
      const forgottenTopicsData = ['a', 'b'].map((topic) => ({ topic, partitions: numbers(half) }))
      const body = { replicaId, maxWaitMs: 0, minBytes: 0, topics: [], forgottenTopicsData }
      return (await broker.connect()).send(API_KEY.FETCH, 12, body)
    }
    await t.resolves(fetch(2))
    await t.rejects(fetch(-1), /closed/)
    const groupsNames = Array(2 * half + 1).fill('')
    await t.rejects((await broker.connect()).send(API_KEY.DELETE_GROUPS, 2, { groupsNames }), /closed/)
  },
)

t.test(
  'for every API, decoding a request incrementally gives the same result as decoding it all at once',
  async (t) => {
    for (const [key, versions] of Object.entries(SERVED)) {
      const { request } = apiByKey(Number(key) as ApiKey)
      for (const version of versions) {
        const [longArray = ''] = arraysOf(request.struct, version)
        const body = extremeRequest(request, version, { longArray, length: 3, isDistinct: true })
        const bytes = requestBytes(request.key as ApiKey, version, body as never)
        const stepwise = runSteps(decodeInSteps(request.layout(version), decodeRequestHeader(bytes.subarray(4)).body))
        t.ok(isDeepStrictEqual(stepwise, decode(bytes)), `${request.name} v${version}`)
      }
    }
  },
)

t.test('docs/limits.md and ADR 13 document every limit on requests', async (t) => {
  const page = ['docs/limits.md', 'docs/adr/0013-limits-for-the-cost-of-a-request.md']
    .map((file) => readFileSync(file, 'utf8'))
    .join()
  const units = (bytes: number) => (bytes >= 2 ** 30 ? `${bytes / 2 ** 30} GiB` : `${bytes / 2 ** 20} MiB`)
  for (const [name, value] of [...Object.entries(REQUEST_LIMITS), ...Object.entries(BROKER_LIMITS)])
    t.ok(page.includes(` ${name.endsWith('Bytes') ? units(value) : value.toLocaleString('en-US')} `), name)
  t.ok(page.includes(` ${SHARED_MS.validation} ms `), 'the time for validation')
})

t.test(
  'every array field that the broker uses to split a large request into chunks exists in the protocol schemas',
  async (t) => {
    for (const key of Object.keys(SERVED)) {
      const { request, response } = apiByKey(Number(key))!
      const [asked, answered] = DIVISIONS[request.name] ?? []
      if (asked === undefined) continue
      t.equal(request.struct.fields.find(([name]) => name === asked)?.[1].type.kind, 'array', request.name)
      t.equal(response.encodeElements(answered!, response.newest, []).length, 0, response.name)
    }
  },
)

t.test(
  'when the broker processes a long list of topics in chunks, the response has a result for every topic, in request order',
  async (t) => {
    const broker = await TestBroker.start(t)
    await broker.createTopic('a')
    const describe = async (names: string[], version = 4) => {
      const resources = names.map((resourceName) => ({ resourceType: 2, resourceName, configurationKeys: null }))
      const body = { resources, includeSynonyms: true, includeDocumentation: version > 2 }
      return (await broker.send(API_KEY.DESCRIBE_CONFIGS, version, body)).results
    }
    for (const version of [1, 4]) {
      const few = await describe(['a', 'missing', 'gone'], version)
      const many = await describe(Array(4).fill(['a', 'missing', 'gone']).flat(), version)
      t.equal(JSON.stringify(many), JSON.stringify([...few, ...few, ...few, ...few]))
    }
    const names = Array.from({ length: 12_000 }, (_, index) => (index === 7000 ? 'a' : `t${index}`))
    const body = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false }
    const { topics, brokers } = await broker.send(API_KEY.METADATA, 9, body)
    t.equal(topics.map(({ name }) => name).join(), names.join())
    t.same([brokers.length, topics[7000]!.partitions.length], [1, 1])

    const refused = await describe(Array(50_000).fill('a'))
    t.ok(refused.length === 50_000 && refused.every(({ errorCode }) => errorCode === ErrorCode.INVALID_REQUEST))
  },
)

const services = {
  clock: { monotonicMs: () => 0 },
  timers: { after: (_: number, task: () => void) => task() },
} as unknown as Services

const incoming = { body: { elements: 10 } }

t.test(
  "if a client disconnects while the broker handles the client's large request in parts, the broker sends no partial response",
  async (t) => {
    const connection = { isOpen: true }
    const respond = inParts(() => {
      connection.isOpen = false
      return { groups: [] }
    }, services)
    const request = { groups: [...'abcdefghij'] }
    const decoded = {
      handler: apiByKey(API_KEY.DESCRIBE_GROUPS),
      request,
      incoming,
      context: { apiVersion: 5, connection },
    }
    await t.rejects(async () => respond(decoded as unknown as DecodedRequest), CloseConnection)
  },
)

t.test(
  'when a large Metadata request is split into chunks, the merged response lists each broker once, even if the broker list changes between chunks',
  async (t) => {
    let parts = 0
    const respond = inParts(() => ({ topics: [], brokers: [{ nodeId: 1 }, { nodeId: 10 + parts++ }] }), services)
    const during = t.captureFn((work: () => unknown) => work())
    const context = { apiVersion: 9, connection: {}, usage: { during } as unknown as RequestUsage }
    const decoded = {
      handler: apiByKey(API_KEY.METADATA),
      request: { topics: Array(3000).fill({}) },
      incoming,
      context,
    }
    t.match(await respond(decoded as unknown as DecodedRequest), {
      brokers: [{ nodeId: 1 }, { nodeId: 10 }, { nodeId: 11 }],
    })
    t.equal(during.calls.length, 4, 'handling and encoding of two parts')
  },
)

t.test(
  'a broker that is overloaded with large requests refuses a large Fetch from a consumer, but serves one from a follower',
  async (t) => {
    let answer!: (response: string) => void
    const answered = new Promise<string>((resolve) => {
      answer = resolve
    })
    const respond = withElementBudget(() => answered, services, 'broker')
    const send = (replicaId: number, elements: number) => {
      const request = { replicaId: -1, replicaState: { replicaId } }
      const decoded = { handler: { key: API_KEY.FETCH }, request, incoming: { body: { elements } } }
      return respond({ ...decoded, context: { connection: {} } } as DecodedRequest)
    }
    const waiting = send(-1, BROKER_LIMITS.elements)
    t.type(await send(-1, 20_000), CloseConnection)
    const ofFollower = send(2, 20_000)
    answer('response')
    t.same(await Promise.all([waiting, ofFollower]), ['response', 'response'])
    t.equal(await send(-1, 20_000), 'response')
  },
)
