import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { Agent, type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { type StartedBroker, startBroker, withBroker } from './child.ts'
import type { Settings } from './main.ts'
import { median, percentile, round } from './numbers.ts'
import { batchOf, produceRequest, sendOnce } from './workload.ts'

const SIZES = [0, 1000, 10_000]
const CONNECTIONS = 8
const LOOK_UPS = 5000
/**
 * The number of fields in a large schema, chosen to be close to the maximum number of declarations that the registry
 * accepts.
 */
const LARGE_FIELDS = 4000
const FLAGS = ['--schema-registry', '0']

const agent = new Agent({ keepAlive: true })

async function ask({ output }: StartedBroker, path: string, body?: object): Promise<void> {
  const url = /schema registry: (\S+)/.exec(output)![1] + path
  const sent = request(url, { agent, method: body ? 'POST' : 'GET' }).end(body && JSON.stringify(body))
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const answer = await text(response)
  if (response.statusCode !== 200) throw new Error(`${path}: ${answer}`)
}

function recordOf(name: string, count: number): { schema: string } {
  const fields = Array.from({ length: count }, (_, at) => ({ name: `field${at}`, type: 'string', default: '' }))
  return { schema: JSON.stringify({ type: 'record', name, fields }) }
}

/** Calls `step` `count` times, with several calls in progress at once, and returns the number of calls per second. */
async function perSecond(count: number, step: (at: number) => Promise<void>): Promise<number | null> {
  const from = performance.now()
  let next = 0
  const connection = async () => {
    while (next < count) await step(next++)
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, connection))
  return round((count / (performance.now() - from)) * 1000, 0)
}

/**
 * Measures the schema registry's start time and look-up speed with three different numbers of stored schemas. Also
 * measures how much the registry delays a producer.
 */
export async function registry({ rounds }: Settings): Promise<object> {
  const result: Record<string, unknown> = {}
  const without = []
  for (let i = 0; i < rounds; i++) without.push(await withBroker(async ({ readyMs }) => readyMs))
  result.withoutRegistry = { readyMs: round(median(without), 0) }
  for (const size of SIZES) result[`schemas${size}`] = await withSchemas(size, rounds)
  result.producerBesideLargeSchemas = await withBroker(besideLargeSchemas, [...FLAGS, '--topic', 'orders:1'])
  agent.destroy()
  return result
}

async function withSchemas(size: number, rounds: number): Promise<object> {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  let broker = await startBroker(dataDir, FLAGS)
  try {
    const register = (at: number) => ask(broker, `/subjects/s${at}/versions`, recordOf(`R${at}`, 10))
    const registrationsPerSecond = await perSecond(size, register)
    const ready = []
    const firstAnswer = []
    for (let i = 0; i < rounds; i++) {
      await broker.stop()
      broker = await startBroker(dataDir, FLAGS)
      await ask(broker, '/config')
      ready.push(broker.readyMs)
      firstAnswer.push(performance.now() - broker.spawnedAt)
    }
    const start = { readyMs: round(median(ready), 0), firstAnswerMs: round(median(firstAnswer), 0) }
    if (size === 0) return start
    const byId = (at: number) => ask(broker, `/schemas/ids/${1 + ((at * 7919) % size)}`)
    const latest = (at: number) => ask(broker, `/subjects/s${(at * 7919) % size}/versions/latest`)
    // An unmeasured first run warms up V8's compiler.
    await perSecond(LOOK_UPS, byId)
    const lookUps = {
      idsPerSecond: await perSecond(LOOK_UPS, byId),
      latestPerSecond: await perSecond(LOOK_UPS, latest),
    }
    return { ...start, registrationsPerSecond, ...lookUps }
  } finally {
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  }
}

/**
 * Measures how much the registration of large schemas slows down Produce requests, compared with an idle broker. Each
 * request uses a new connection.
 */
async function besideLargeSchemas(broker: StartedBroker): Promise<object> {
  const produce = produceRequest('orders', 1, batchOf(100, 80))
  const timesUntil = async (isOver: (count: number) => boolean) => {
    const times: number[] = []
    while (!isOver(times.length)) {
      const from = performance.now()
      await sendOnce(broker.address, produce)
      times.push(performance.now() - from)
    }
    const [medianMs, p99Ms, worstMs] = [50, 99, 100].map((percent) => round(percentile(times, percent), 1))
    return { medianMs, p99Ms, worstMs }
  }
  const alone = await timesUntil((count) => count === 1000)
  const schemas = Array.from({ length: 40 }, (_, at) => recordOf('Large', LARGE_FIELDS + at))
  let isDone = false
  const registering = perSecond(schemas.length, (at) => ask(broker, `/subjects/s${at % 8}/versions`, schemas[at]))
  const [beside] = await Promise.all([
    timesUntil(() => isDone),
    registering.finally(() => {
      isDone = true
    }),
  ])
  return { alone, beside }
}
