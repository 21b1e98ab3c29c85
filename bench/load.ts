import { apiByKey } from '../protocol/api/index.ts'
import { decodeResponse } from '../protocol/frame.ts'
import { Connection } from './connection.ts'

/**
 * Options for the load generator, a child process that sends a pre-encoded request over and over. The generator has two
 * modes:
 * - By default, it keeps `inFlight` requests pending on each connection.
 * - With `perSecond`, it sends at a constant rate without waiting for responses, and measures latency.
 * The parent process polls the generator by sending a message. Each reply has the measurements since the last poll.
 */
export interface LoadOptions {
  address: string
  /** The encoded request with its size field, in base64. If there are several requests, they are sent in rotation. */
  request: string | readonly string[]
  requests: number
  warmUpRequests: number
  connections: number
  inFlight: number
  /** The number of requests to send per second, or undefined to send as fast as possible. */
  perSecond?: number
  /**
   * The API and version to use when decoding responses and checking them for errors. This field is null for the
   * baseline servers in raw.ts, which do not speak the Kafka protocol.
   */
  check: { apiKey: 0 | 1; version: number } | null
}

export interface LoadResult {
  seconds: number
  answers: number
  answerBytes: number
  /**
   * The latencies of the requests in ms, in the order in which the requests were sent. Latencies are measured only if
   * the option `perSecond` is set.
   */
  latenciesMs: number[]
  /** The furthest that the load generator has fallen behind schedule when sending a request, in ms. */
  lateMs: number
  /** CPU time of the generator, in seconds. */
  cpuSeconds: number
}

const options = await new Promise<LoadOptions>((resolve) => process.once('message', resolve))
const requests = [options.request].flat().map((text) => Buffer.from(text, 'base64'))
let written = 0
const nextRequest = (): Buffer => requests[written++ % requests.length]!

function checkAnswer(frame: Buffer): void {
  if (!options.check) return
  const { apiKey, version } = options.check
  const { body } = decodeResponse(apiByKey(apiKey), version, frame)
  if ('responses' in body) {
    for (const topic of body.responses) {
      const partitions = 'partitionResponses' in topic ? topic.partitionResponses : topic.partitions
      for (const { errorCode } of partitions) if (errorCode !== 0) throw new Error(`response with error ${errorCode}`)
    }
  }
}

const connections = await Promise.all(
  Array.from({ length: options.connections }, () => Connection.open(options.address)),
)
function fail(error: unknown): void {
  console.error(error)
  process.exit(1)
}

/** Sends `count` requests over all connections at the maximum rate. */
function flood(count: number): Promise<{ seconds: number; answerBytes: number }> {
  const startedAt = performance.now()
  let sent = 0
  let answered = 0
  let answerBytes = 0
  return new Promise((resolve) => {
    for (const connection of connections) {
      const send = () => {
        if (sent >= count) return
        sent += 1
        connection.write(nextRequest())
      }
      connection.listen((frame) => {
        checkAnswer(frame)
        answerBytes += frame.length
        answered += 1
        if (answered === count) resolve({ seconds: (performance.now() - startedAt) / 1000, answerBytes })
        else send()
      }, fail)
      for (let i = 0; i < options.inFlight; i++) send()
    }
  })
}

/** Sends `count` requests at a constant rate over the first connection, and measures the latency of each request. */
function steady(count: number, perSecond: number): Promise<{ latenciesMs: number[]; lateMs: number; seconds: number }> {
  const connection = connections[0]!
  const startedAt = performance.now()
  const sentAt: number[] = []
  const latenciesMs: number[] = []
  let lateMs = 0
  return new Promise((resolve) => {
    connection.listen((frame) => {
      latenciesMs.push(performance.now() - sentAt[latenciesMs.length]!)
      checkAnswer(frame)
      if (latenciesMs.length === count) {
        resolve({ latenciesMs, lateMs, seconds: (performance.now() - startedAt) / 1000 })
      }
    }, fail)
    let reported = 0
    process.on('message', () => {
      process.send!({ latenciesMs: latenciesMs.slice(reported), lateMs })
      reported = latenciesMs.length
      lateMs = 0
    })
    const tick = () => {
      const now = performance.now()
      while (sentAt.length < count) {
        const plannedAt = startedAt + (sentAt.length * 1000) / perSecond
        if (plannedAt > now) break
        lateMs = Math.max(lateMs, now - plannedAt)
        sentAt.push(performance.now())
        connection.write(nextRequest())
      }
      if (sentAt.length < count) setTimeout(tick, 1)
    }
    tick()
  })
}

await flood(options.warmUpRequests)
const cpuBefore = process.cpuUsage()
const result: LoadResult = {
  seconds: 0,
  answers: options.requests,
  answerBytes: 0,
  latenciesMs: [],
  lateMs: 0,
  cpuSeconds: 0,
}
if (options.perSecond === undefined) Object.assign(result, await flood(options.requests))
else Object.assign(result, await steady(options.requests, options.perSecond))
const { user, system } = process.cpuUsage(cpuBefore)
result.cpuSeconds = (user + system) / 1e6
process.send!(result, () => process.exit(0))
