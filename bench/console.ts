import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../protocol/api/index.ts'
import { buildBatch } from '../protocol/records/build.ts'
import { RecordCodec } from '../src/registry/records/codec.ts'
import { RegistryClient } from '../src/registry/records/registry-client.ts'
import type { Found, Topic } from '../src/tools/console/answers.ts'
import { restMs } from '../src/tools/console/page/rest.ts'
import { type StartedBroker, withBroker } from './child.ts'
import { buildCommit } from './commit.ts'
import { Connection } from './connection.ts'
import { percentilesOf } from './latency.ts'
import type { Settings } from './main.ts'
import { median, round } from './numbers.ts'
import { startProducer } from './phases.ts'
import { createTopic, produceRequest } from './workload.ts'

const BIG = 'big'
const AVRO = 'avro'
const PROTOBUF = 'protobuf'
const PARTITIONS = 4
export const RECORDS = 1_000_000
const BATCH_RECORDS = 100
const TOPICS = 2000
const WARM_UP_REQUESTS = 10_000
const ARGS = ['--console', '0', '--schema-registry', '0']

const ORDER = {
  type: 'record',
  name: 'Order',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'status', type: { type: 'enum', name: 'Status', symbols: ['PLACED', 'PAID', 'SHIPPED'] } },
    { name: 'cents', type: 'int' },
    { name: 'address', type: 'string' },
    { name: 'coupon', type: ['null', 'string'] },
    { name: 'placedAt', type: { type: 'long', logicalType: 'timestamp-millis' } },
  ],
}

const ORDER_PROTO = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
message Order {
  int64 id = 1; Status status = 2; int32 cents = 3; string address = 4; optional string coupon = 5;
  google.protobuf.Timestamp placedAt = 6;
}
enum Status { PLACED = 0; PAID = 1; SHIPPED = 2; }`

/** The search queries that are measured. They match no record, so the console has to read the whole topic for each. */
const SEARCHES = {
  key: [BIG, { key: 'absent' }],
  text: [BIG, { text: 'absent' }],
  jsonField: [BIG, { where: 'total < 0' }],
  avroText: [AVRO, { text: 'absent' }],
  avroField: [AVRO, { where: 'status = SHIPPED and cents > 1000000' }],
  protobufText: [PROTOBUF, { text: 'absent' }],
  protobufField: [PROTOBUF, { where: 'status = SHIPPED and cents > 1000000' }],
} as const

/** The routes that each page of the console loads in parallel. */
const PAGES = {
  overview: ['state', 'cluster?sizes=none', 'groups', 'findings'],
  topics: ['topics'],
  records: [`topics/${BIG}`, `topics/${BIG}/search`],
  groups: ['groups'],
  group: ['group?id=group-7', 'group/events?id=group-7'],
  transactions: ['transactions/open'],
  clients: ['clients'],
  cluster: ['cluster'],
}

type Call = ReturnType<typeof routesAt>
type SearchName = keyof typeof SEARCHES
/**
 * Maps a name to a function that puts load on the web console. Each function runs until `performance.now()` reaches
 * `endMs`.
 */
type Works = Readonly<Record<string, (endMs: number) => Promise<unknown>>>
type Latencies = Map<string, number[]>

/**
 * Measures the web console on a broker with much data: page load times, search speed, and the console's effect on a
 * producer's p99 latency. If `settings.commit` is set, it measures only searches, and compares this build with that
 * commit.
 */
export function consoleBench(settings: Settings): Promise<object> {
  if (settings.commit !== null) return againstCommit(settings, settings.commit)
  const { rounds } = settings
  return withBroker(async (broker) => {
    await fillWithGroups(broker.address)
    const call = await filledWithRecords(broker, [AVRO, PROTOBUF])
    const pageMs: Record<string, object> = {}
    for (const [name, routes] of Object.entries(PAGES)) {
      const times = await timesOf(rounds, () => Promise.all(routes.map((route) => call(route))))
      pageMs[name] = { first: round(times[0]!, 0), median: round(median(times), 0) }
    }
    const searchedPerSecond = await searchRates(call, Object.keys(SEARCHES) as SearchName[], Math.min(rounds, 3))
    const works: Works = {
      ...searchWorks(call, ['text', 'avroField']),
      overviewOpen: (endMs) => keepOpen(PAGES.overview, call, endMs),
    }
    const latencies: Latencies = new Map()
    await besideProducer(broker.address, call, settings, works, latencies)
    return { records: RECORDS, topics: TOPICS, groups: TOPICS, pageMs, searchedPerSecond, producer: p99Of(latencies) }
  }, ARGS)
}

/**
 * Measures a producer's latency while the web console searches a topic for records. The measurement alternates between
 * a broker of this build and a broker built from `commit`, to compare the two.
 */
async function againstCommit(settings: Settings, commit: string): Promise<object> {
  const built = buildCommit(commit)
  const compare = async (own: StartedBroker, other: StartedBroker) => {
    const [ownCall, otherCall] = [await filledWithRecords(own), await filledWithRecords(other)]
    const searchedPerSecond = {
      thisBuild: await searchRates(ownCall, ['text', 'avroField'], 1),
      commit: await searchRates(otherCall, ['text'], 1),
    }
    const [owns, others]: [Latencies, Latencies] = [new Map(), new Map()]
    const oneRound = { ...settings, rounds: 1 }
    for (let done = 0; done < settings.rounds; done++) {
      await besideProducer(own.address, ownCall, oneRound, searchWorks(ownCall, ['text', 'avroField']), owns)
      await besideProducer(other.address, otherCall, oneRound, searchWorks(otherCall, ['text']), others)
    }
    const producer = { thisBuild: p99Of(owns), commit: p99Of(others) }
    const ratioOf = (name: SearchName) => round(p99In(owns, name) / p99In(others, 'text'), 2)
    const p99ToCommit = { text: ratioOf('text'), avroField: ratioOf('avroField') }
    return { records: RECORDS, against: commit, searchedPerSecond, producer, p99ToCommit }
  }
  try {
    return await withBroker((own) => withBroker((other) => compare(own, other), ARGS, built.binary), ARGS)
  } finally {
    built.remove()
  }
}

/**
 * Searches a topic through the web console. Stops at the end of the topic or at the time `endMs`, whichever comes
 * first. Throws if the console has skipped any record.
 */
async function search(call: Call, name: SearchName, endMs = Number.POSITIVE_INFINITY): Promise<void> {
  const [topic, criteria] = SEARCHES[name]
  for (let cursor: string | null | undefined; cursor !== null && performance.now() < endMs;) {
    const found: Found = await call<Found>(`topics/${topic}/search`, { ...criteria, cursor })
    // `undecoded` may be missing, because the broker may be an older build that does not report undecoded records.
    if (found.problems.length > 0 || found.undecoded?.count > 0) throw new Error(`${name}: ${JSON.stringify(found)}`)
    cursor = found.cursor
  }
}

async function searchRates(call: Call, names: readonly SearchName[], rounds: number): Promise<object> {
  const rates: Record<string, number | null> = {}
  for (const name of names)
    rates[name] = round((RECORDS * 1000) / median(await timesOf(rounds, () => search(call, name))), 0)
  return rates
}

function searchWorks(call: Call, names: readonly SearchName[]): Works {
  const repeating = (name: SearchName) => async (endMs: number) => {
    while (performance.now() < endMs) await search(call, name, endMs)
  }
  const idle = (endMs: number) => sleep(endMs - performance.now())
  return { idle, ...Object.fromEntries(names.map((name) => [name, repeating(name)])) }
}

export async function timesOf(rounds: number, work: () => Promise<unknown>): Promise<number[]> {
  const times: number[] = []
  while (times.length < rounds) times.push(await timeOf(work))
  return times
}

const routesAt =
  (url: string) =>
  async <T>(route: string, body: object = {}): Promise<T> => {
    const post = route.endsWith('/search') ? { method: 'POST', body: JSON.stringify(body) } : {}
    const response = await fetch(`${url}/api/${route}`, post)
    if (!response.ok) throw new Error(`${route}: ${await response.text()}`)
    return response.json() as Promise<T>
  }

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}

/**
 * Imitates a browser that keeps a page of the web console open until about `endMs`. For each HTTP route in `routes`, a
 * loop sends a request and then sleeps for the page's polling interval.
 */
async function keepOpen(routes: readonly string[], load: (route: string) => Promise<unknown>, endMs: number) {
  const unfinished = new Set(routes)
  const page = new AbortController()
  const { signal } = page
  const poll = async (route: string) => {
    for (let lastTookMs = 0; !signal.aborted;) {
      const tookMs = await timeOf(() => load(route))
      // The rejection is ignored, because it only means that the simulated page was closed during the pause.
      await sleep(restMs(tookMs, lastTookMs), undefined, { signal }).catch(() => {})
      lastTookMs = tookMs
      // Check the deadline only after the sleep, so that the measured period includes the idle time after each request.
      // Otherwise the benchmark would overstate the load that a browser causes.
      if (performance.now() >= endMs) unfinished.delete(route)
      if (unfinished.size === 0) page.abort()
    }
  }
  await Promise.all(routes.map(poll))
}

/**
 * Measures a producer's latency while the web console is in use, and adds the results to `latencies`. Each function in
 * `works` puts one kind of load on the console, such as searches, and is measured separately.
 */
async function besideProducer(
  address: string,
  call: Call,
  { rounds, perSecond, seconds }: Pick<Settings, 'rounds' | 'perSecond' | 'seconds'>,
  works: Works,
  latencies: Latencies,
): Promise<void> {
  const endOffset = async () => (await call<Topic>('topics/latency')).partitions[0]!.highWatermark
  const before = await endOffset()
  const load = startProducer(address, perSecond, WARM_UP_REQUESTS)
  // The load generator misses commands that arrive while it is still starting, so wait until it has produced its first
  // record.
  while ((await endOffset()) === before) await sleep(100)
  await sleep(2000)
  for (let done = 0; done < rounds; done++) {
    for (const [name, work] of Object.entries(works)) {
      await load.ask('lap')
      await work(performance.now() + seconds * 1000)
      latencies.set(name, [...(latencies.get(name) ?? []), ...(await load.ask('lap')).latenciesMs])
    }
  }
  await load.stop()
}

const p99In = (latencies: Latencies, name: string): number =>
  percentilesOf({ latenciesMs: latencies.get(name)!, lateMs: 0 }).p99

/**
 * Returns the producer's p99 latency under each console workload, both in milliseconds and relative to an idle console.
 */
function p99Of(latencies: Latencies): object {
  const p99 = (name: string) => p99In(latencies, name)
  const row = (name: string) => ({ p99Ms: round(p99(name), 2), ratio: round(p99(name) / p99('idle'), 2) })
  return Object.fromEntries([...latencies.keys()].map((name) => [name, row(name)]))
}

/**
 * Fills the broker with the records that the benchmark will search. Returns a function that calls the HTTP API of the
 * broker's web console.
 */
async function filledWithRecords({ address, output }: StartedBroker, withSchemas = [AVRO]): Promise<Call> {
  const registry = new RegistryClient(/^schema registry: ([^\s,]+)/m.exec(output)![1]!)
  await registry.request('POST', `/subjects/${AVRO}-value/versions`, { schema: JSON.stringify(ORDER) })
  await registry.request('POST', `/subjects/${PROTOBUF}-value/versions`, {
    schema: ORDER_PROTO,
    schemaType: 'PROTOBUF',
  })
  const codec = new RecordCodec(registry)
  await createTopic(address, 'latency', 1)
  await fill(address, BIG, async (id) =>
    Buffer.from(JSON.stringify({ id, state: 'paid', total: id / 100, address: `${id} Long Street, Springfield` })),
  )
  for (const topic of withSchemas)
    await fill(address, topic, (id) => {
      const status = ['PLACED', 'PAID', 'SHIPPED'][id % 3]
      const order = {
        id,
        status,
        cents: id,
        address: `${id} Long Street, Springfield`,
        coupon: null,
        placedAt: new Date().toISOString(),
      }
      return codec.encode(`${topic}-value`, JSON.stringify(order))
    })
  // Flushes the new files now. Otherwise the operating system would write them half a minute later, during a
  // measurement.
  spawnSync('sync')
  const call = routesAt(/^console: (\S+)/m.exec(output)![1]!)
  // Warm up Node's HTTP client, so that its loading time is not measured. Use the `about` request, which the real
  // console page also sends first.
  await call('about')
  return call
}

export async function fill(address: string, topic: string, valueFor: (id: number) => Promise<Buffer>): Promise<void> {
  await createTopic(address, topic, PARTITIONS)
  const connection = await Connection.open(address)
  for (let first = 0; first < RECORDS / PARTITIONS; first += BATCH_RECORDS) {
    const recordOf = async (id: number) => ({
      timestamp: Date.now(),
      key: Buffer.from(`order-${id}`),
      value: await valueFor(id),
    })
    const records = await Promise.all(Array.from({ length: BATCH_RECORDS }, (_, at) => recordOf(first + at)))
    await new Promise<void>((resolve, reject) => {
      connection.listen(() => resolve(), reject)
      connection.write(produceRequest(topic, PARTITIONS, buildBatch({ records })))
    })
  }
  connection.close()
}

async function fillWithGroups(address: string): Promise<void> {
  const connection = await Connection.open(address)
  const names = Array.from({ length: TOPICS }, (_, at) => `topic-${at}`)
  const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }))
  await connection.call(API_KEY.CREATE_TOPICS, 4, { topics, timeoutMs: 60_000, validateOnly: false })
  await connection.call(API_KEY.FIND_COORDINATOR, 0, { key: 'group-0' })
  for (let at = 0; at < TOPICS;) {
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }]
    const commit = {
      groupId: `group-${at}`,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: names[at]!, partitions }],
    }
    const { topics } = await connection.call(API_KEY.OFFSET_COMMIT, 5, commit)
    // The offset commit is repeated after an error, because the group coordinator may still be loading its state.
    if (topics[0]!.partitions[0]!.errorCode === 0) at++
    else await sleep(50)
  }
  connection.close()
}
