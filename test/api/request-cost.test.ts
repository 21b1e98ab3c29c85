import t from 'tap'
import { API_KEY, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { decodeRequestHeader } from '../../protocol/frame.ts'
import { BROKER_LIMITS, REQUEST_LIMITS } from '../../protocol/request-limits.ts'
import { CloseConnection } from '../../src/api/handler.ts'
import { DIVISIONS, inParts } from '../../src/api/in-parts.ts'
import { withElementBudget } from '../../src/api/large-requests.ts'
import type { DecodedRequest } from '../../src/api/respond.ts'
import type { Services } from '../../src/api/services.ts'
import { NODE_SOFTWARE_NAME } from '../../src/base/request.ts'
import { rawRequest, requestBytes, SERVED, TestBroker } from './harness.ts'

function decode(bytes: Buffer): unknown {
  const { api, version, body } = decodeRequestHeader(bytes.subarray(4))
  return api.request.decode(body, version)
}

/** Returns Metadata v1 for this many empty names. */
function metadataOf(count: number): Buffer {
  const body = Buffer.alloc(4 + 2 * count)
  body.writeInt32BE(count)
  return rawRequest(API_KEY.METADATA, 1, 1, body)
}

t.test('a request with too many elements is refused, and the message names the limit', async (t) => {
  t.throws(() => decode(metadataOf(REQUEST_LIMITS.elements + 1)), { message: 'more than 1000000 elements in arrays' })
  const topics = [{ name: 'x'.repeat(30_000), partitionIndexes: Array(40_000).fill(0) }]
  t.throws(() => decode(requestBytes(API_KEY.DESCRIBE_PRODUCERS, 0, { topics })), { message: /product is 1073741824/ })
  const broker = await TestBroker.start(t)
  const wire = await broker.connect()
  wire.write(metadataOf(REQUEST_LIMITS.elements + 1))
  await wire.closed
  t.ok(await broker.isResponding())
})

t.test('each division names arrays of its request and response', async (t) => {
  for (const key of Object.keys(SERVED)) {
    const { request, response } = apiByKey(Number(key))!
    const [asked, answered] = DIVISIONS[request.name] ?? []
    if (asked === undefined) continue
    t.equal(request.struct.fields.find(([name]) => name === asked)?.[1].type.kind, 'array', request.name)
    t.equal(response.encodeElements(answered!, response.newest, []).length, 0, response.name)
  }
})

t.test('a request that is answered in parts gets the answers to its elements, in order', async (t) => {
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
})

const services = {
  clock: { monotonicMs: () => 0 },
  timers: { after: (_: number, task: () => void) => task() },
} as unknown as Services

t.test('a connection that closes while its request is answered in parts gets no partial response', async (t) => {
  const connection = { isOpen: true }
  const respond = inParts(() => {
    connection.isOpen = false
    return { groups: [] }
  }, services)
  const request = { groups: [...'abcdefghij'] }
  const decoded = { handler: apiByKey(API_KEY.DESCRIBE_GROUPS), request, context: { apiVersion: 5, connection } }
  await t.rejects(async () => respond(decoded as unknown as DecodedRequest), CloseConnection)
})

t.test('clients whose large requests wait do not use up the elements of other nodes', async (t) => {
  let answer!: (response: string) => void
  const answered = new Promise<string>((resolve) => {
    answer = resolve
  })
  const respond = withElementBudget(() => answered, services)
  const send = (softwareName: string, elements: number) => {
    const decoded = { handler: {}, incoming: { body: { elements } }, context: { connection: { softwareName } } }
    return respond(decoded as DecodedRequest)
  }
  const waiting = send('kafkajs', BROKER_LIMITS.elements)
  t.type(await send('kafkajs', 20_000), CloseConnection)
  const ofNode = send(NODE_SOFTWARE_NAME, 20_000)
  answer('response')
  t.same(await Promise.all([waiting, ofNode]), ['response', 'response'])
  t.equal(await send('kafkajs', 20_000), 'response')
})
