// Needs: default flags
import { Session } from 'node:inspector/promises'
import { GCProfiler, getHeapStatistics } from 'node:v8'
import * as fc from 'fast-check'
import t from 'tap'
import { API_KEY, type ApiKey, apiByKey } from '../../protocol/api/index.ts'
import { arraysOf, extremeRequest, KNOWN, type Shape } from './extreme-requests.ts'
import { batchOf, requestBytes, SERVED, TestBroker } from './harness.ts'

const SHORT = 60
const LONG = 600
/**
 * The largest factor by which the cost of a request may grow when the request has ten times as many elements. With a
 * quadratic algorithm the factor would be 100.
 */
const MAX_GROWTH = 25
/**
 * Extra function calls allowed per measurement, because the broker's background work gets counted along with the
 * request.
 */
const NOISE_CALLS = 30_000

/**
 * Limits how a request's heap allocation scales: a request with ten times as many array elements may allocate at most
 * `growth` times as much. `noiseBytes` is a margin for allocations by background work.
 */
const HEAP = { growth: 15, noiseBytes: 1_500_000 }

const served = Object.entries(SERVED).map(([key, versions]) => ({ api: apiByKey(Number(key) as ApiKey), versions }))

/** Sends a request, and returns the size of the response. Returns 0 if the broker has closed the connection. */
async function send(broker: TestBroker, key: ApiKey, version: number, shape: Shape): Promise<number> {
  const wire = await broker.connect()
  wire.write(requestBytes(key, version, extremeRequest(apiByKey(key).request, version, shape) as never))
  const frame = await wire.frame().catch(() => undefined)
  wire.close()
  return frame?.length ?? 0
}

const collectedBytes = (heap: GCProfiler): number =>
  heap
    .stop()
    .statistics.reduce(
      (sum, { beforeGC, afterGC }) => sum + beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize,
      0,
    )

const ensureTopic = (broker: TestBroker) =>
  broker.send(API_KEY.CREATE_TOPICS, 7, {
    topics: [{ name: KNOWN, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
  })

const CONFIG = {
  'auto.create.topics.enable': false,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
}

t.test(
  'for every API, the broker stays responsive after it receives requests that contain extreme numbers',
  async (t) => {
    const broker = await TestBroker.start(t, { config: CONFIG })
    const choices = await fc.sample(fc.nat(), { numRuns: 50_000 })
    const choose = (count: number) => choices.pop()! % count
    for (const { api, versions } of served) {
      await ensureTopic(broker)
      for (let round = 0; round < 8; round++)
        await send(broker, api.key, versions[0] + choose(versions[1] - versions[0] + 1), { choose })
      t.ok(await broker.isResponding(), api.name)
    }
    await broker.createTopic('afterwards')
    t.equal((await broker.produce('afterwards', 0, batchOf(['value']))).errorCode, 0)
  },
)

t.test('work, heap use and response size grow linearly with the length of each array in each request', async (t) => {
  const broker = await TestBroker.start(t, { config: CONFIG })
  for (const keyType of [0, 1]) await broker.send(API_KEY.FIND_COORDINATOR, 4, { keyType, coordinatorKeys: [KNOWN] })
  const session = new Session()
  session.connect()
  t.teardown(() => session.disconnect())
  await session.post('Profiler.enable')
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })

  // The total length of all arrays searched with `indexOf` and similar methods. Counting function calls would miss this
  // cost, because a search is one call however long the array is.
  let searched = 0
  for (const name of ['includes', 'indexOf', 'lastIndexOf'] as const) {
    const search = Array.prototype[name] as (...args: unknown[]) => unknown
    function counting(this: unknown[], ...args: unknown[]) {
      searched += this.length
      return search.apply(this, args)
    }
    Object.defineProperty(Array.prototype, name, { value: counting })
    t.teardown(() => void Object.defineProperty(Array.prototype, name, { value: search }))
  }

  /** Returns how many function calls the broker's code has made since this function was last called. */
  async function calls(): Promise<number> {
    const { result } = await session.post('Profiler.takePreciseCoverage')
    const own = result.filter(({ url }) => url.startsWith(new URL('../../src/', import.meta.url).href))
    return own.flatMap(({ functions }) => functions).reduce((sum, { ranges }) => sum + ranges[0]!.count, 0)
  }

  for (const { api, versions } of served) {
    for (const longArray of arraysOf(api.request.struct, versions[1])) {
      for (const isDistinct of [false, true]) {
        await ensureTopic(broker)
        await calls()
        const measure = async (length: number) => {
          const shape = { longArray, length, isDistinct }
          const [heap, searches] = [new GCProfiler(), searched]
          heap.start()
          const usedBytes = getHeapStatistics().used_heap_size
          const bytes = await send(broker, api.key, versions[1], shape)
          const heapBytes = getHeapStatistics().used_heap_size - usedBytes + collectedBytes(heap)
          return { bytes, heapBytes, searched: searched - searches, calls: await calls() }
        }
        const short = await measure(SHORT)
        const long = await measure(LONG)
        const isLinear =
          long.calls <= short.calls * MAX_GROWTH + NOISE_CALLS &&
          long.searched <= short.searched * MAX_GROWTH + NOISE_CALLS &&
          long.bytes <= short.bytes * MAX_GROWTH &&
          long.heapBytes <= short.heapBytes * HEAP.growth + HEAP.noiseBytes
        t.ok(
          short.calls > 0 && isLinear,
          `${api.name} ${longArray}, distinct ${isDistinct}: ${JSON.stringify([short, long])}`,
        )
      }
    }
  }
})
