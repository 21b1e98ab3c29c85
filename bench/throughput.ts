import { closeSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { cpuSeconds, residentMiB, runLoad, startBroker, startRaw, type Target } from './child.ts'
import type { LoadOptions, LoadResult } from './load.ts'
import type { Settings } from './main.ts'
import { median, mediansOf, round } from './numbers.ts'
import {
  batchOf,
  createTopic,
  endOffsets,
  FETCH_VERSION,
  fetchRequest,
  PRODUCE_VERSION,
  produceRequest,
  sendOnce,
} from './workload.ts'

const MIB = 1024 * 1024
export const BATCH_BYTES = 64 * 1024
/**
 * The topic's partition count. A Produce request holds at most one batch per partition, so it takes 16 partitions to
 * fill a 1 MiB request with 64 KiB batches.
 */
export const PARTITIONS = 16
const SMALL_ANSWER_BYTES = 600

export interface Row {
  mbPerSecond: number
  cpuSecondsPerGb: number | null
  loadCpuSecondsPerGb: number
  [key: string]: number | null
}

type Measured = Pick<Target, 'address' | 'pid'>

/**
 * Runs the load generator once against a broker or a baseline server. `bytesPerRequest` is the amount of data that each
 * request transfers.
 */
async function run(target: Measured, load: Omit<LoadOptions, 'address'>, bytesPerRequest: number): Promise<Row> {
  const before = cpuSeconds(target.pid)
  const result = await runLoad<LoadResult>({ ...load, address: target.address })
  const after = cpuSeconds(target.pid)
  const bytes = result.answers * bytesPerRequest
  // The server's CPU time includes the warm-up requests, so the total of transferred bytes must include them too.
  const allGb = (bytes + load.warmUpRequests * bytesPerRequest) / 1e9
  return {
    mbPerSecond: bytes / 1e6 / result.seconds,
    cpuSecondsPerGb: before === null || after === null ? null : (after - before) / allGb,
    loadCpuSecondsPerGb: result.cpuSeconds / (bytes / 1e9),
  }
}

/** @param requests encoded requests of the same size, which are sent in rotation */
export function runProduce(broker: Measured, settings: Settings, ...requests: Buffer[]): Promise<Row> {
  const check = { apiKey: 0, version: PRODUCE_VERSION } as const
  const bytes = requests[0]!.length
  const request = requests.map((each) => each.toString('base64'))
  return run(broker, { ...loadOf(settings, bytes), request, check }, bytes)
}

export function runFetch(broker: Measured, settings: Settings, request: Buffer, answerBytes: number): Promise<Row> {
  const check = { apiKey: 1, version: FETCH_VERSION } as const
  return run(broker, { ...loadOf(settings, answerBytes), request: request.toString('base64'), check }, answerBytes)
}

function summary(rows: readonly Row[]): object {
  const { mbPerSecond, cpuSecondsPerGb, loadCpuSecondsPerGb } = mediansOf(rows)
  return {
    mbPerSecond: round(mbPerSecond, 0),
    cpuSecondsPerGb: round(cpuSecondsPerGb, 2),
    loadCpuSecondsPerGb: round(loadCpuSecondsPerGb, 2),
    rounds: rows.map((row) => Math.round(row.mbPerSecond)),
  }
}

/**
 * Returns the broker's throughput relative to the baseline server's. The ratio is computed for each round, and the
 * median is taken. Comparing within a round cancels out changes in the machine's speed.
 */
function ratio(ours: readonly Row[], raw: readonly Row[]): number | null {
  return round(median(ours.map((row, index) => row.mbPerSecond / raw[index]!.mbPerSecond)), 3)
}

async function ourTarget({ bootstrap, pid }: Settings, dir: string): Promise<Target> {
  if (bootstrap !== null) return { address: bootstrap, pid, stop: async () => {} }
  return startBroker(join(dir, 'data'))
}

/**
 * Prepares `bytes` bytes of memory for the page cache, by writing and deleting a file. In a virtual machine, the first
 * write to a memory page is slow, and would distort a measurement. Call this just before measuring, because the host
 * may reclaim free pages within seconds.
 */
export function touchPageCache(bytes: number): void {
  const path = join(tmpdir(), `odradek-bench-pages-${process.pid}`)
  const file = openSync(path, 'w')
  const block = Buffer.alloc(MIB, 1)
  for (let at = 0; at < bytes; at += block.length) writeSync(file, block)
  closeSync(file)
  rmSync(path)
}

/**
 * Measures the throughput and CPU time of Produce with acks=1, using pipelined 1 MiB requests and 64 KiB batches. Every
 * run starts with a fresh process and fresh files. The baselines are two servers that just append the bytes to files:
 * - `raw` writes each request to a single file in one call.
 * - `rawSameWrites` uses as many files and writes as the broker.
 */
export async function produce(settings: Settings): Promise<object> {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  const batch = batchOf(BATCH_BYTES)
  const load = loadOf(settings, produceRequest('x', PARTITIONS, batch).length)
  const rows: { ours: Row[]; raw: Row[]; same: Row[] } = { ours: [], raw: [], same: [] }
  let brokerMiB: number | null = null
  const brokerRun = async (round: number) => {
    const broker = await ourTarget(settings, dir)
    const topic = `produce-${Date.now()}-${round}`
    await createTopic(broker.address, topic, PARTITIONS)
    touchPageCache(settings.megabytes * 1.5e6)
    rows.ours.push(await runProduce(broker, settings, produceRequest(topic, PARTITIONS, batch)))
    brokerMiB = residentMiB(broker.pid)
    await broker.stop()
    rmSync(join(dir, 'data'), { recursive: true, force: true })
  }
  const rawRun = async (into: Row[], files: number, writeBytes: number) => {
    const request = produceRequest('produce-0000000000000-0', PARTITIONS, batch)
    const rawDir = mkdtempSync(join(dir, 'raw-'))
    const sink = await startRaw('sink', { dir: rawDir, files, writeBytes, answerBytes: SMALL_ANSWER_BYTES })
    touchPageCache(settings.megabytes * 1.5e6)
    into.push(await run(sink, { ...load, request: request.toString('base64'), check: null }, request.length))
    await sink.stop()
    rmSync(rawDir, { recursive: true })
  }
  try {
    for (let round = 0; round < settings.rounds; round++) {
      await brokerRun(round)
      await rawRun(rows.raw, 1, Number.MAX_SAFE_INTEGER)
      await rawRun(rows.same, PARTITIONS, BATCH_BYTES)
    }
    return {
      requestBytes: produceRequest('produce-0000000000000-0', PARTITIONS, batch).length,
      connections: settings.connections,
      inFlight: settings.inFlight,
      broker: { ...summary(rows.ours), residentMiB: round(brokerMiB, 0) },
      raw: summary(rows.raw),
      rawSameWrites: summary(rows.same),
      ratio: ratio(rows.ours, rows.raw),
      ratioSameWrites: ratio(rows.ours, rows.same),
    }
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

/** Returns the load generator's options for one round, with as many requests as are needed to transfer `megabytes`. */
function loadOf({ megabytes, connections, inFlight }: Settings, requestBytes: number) {
  const requests = Math.ceil((megabytes * 1e6) / requestBytes)
  return { requests, warmUpRequests: Math.ceil(requests / 4), connections, inFlight }
}

/**
 * Fills an empty topic, and returns two Fetch requests, each with the size of its response. `tailRequest` reads the
 * newest batch of each partition, and `oldRequest` reads the oldest batches.
 */
export async function fillForFetch(broker: Measured, topic: string) {
  const batch = batchOf(BATCH_BYTES)
  const fill = produceRequest(topic, PARTITIONS, batch)
  const fillRequests = Math.ceil((256 * MIB) / fill.length)
  await runLoad<LoadResult>({
    address: broker.address,
    request: fill.toString('base64'),
    requests: fillRequests,
    warmUpRequests: 1,
    connections: 1,
    inFlight: 4,
    check: { apiKey: 0, version: PRODUCE_VERSION },
  } satisfies LoadOptions)
  const ends = await endOffsets(broker.address, topic, PARTITIONS)
  const recordsPerBatch = ends[0]! / (fillRequests + 1)
  const tailRequest = fetchRequest(
    topic,
    ends.map((end) => end - recordsPerBatch),
    64 * MIB,
  )
  const oldRequest = fetchRequest(
    topic,
    ends.map(() => 0),
    PARTITIONS * batch.length,
  )
  const answerBytes = (await sendOnce(broker.address, tailRequest)).length
  const oldAnswerBytes = (await sendOnce(broker.address, oldRequest)).length
  return { tailRequest, answerBytes, oldRequest, oldAnswerBytes }
}

/**
 * Measures the throughput and CPU time of Fetch, with responses of about 1 MiB. The case `tail` reads the newest batch
 * of each of 16 partitions, which the broker still has in memory. The case `old` reads the oldest batches, which come
 * from the page cache. The baseline is a server that returns the same number of bytes from memory.
 */
export async function fetch(settings: Settings): Promise<object> {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  const broker = await ourTarget(settings, dir)
  const rows: { tail: Row[]; old: Row[]; raw: Row[] } = { tail: [], old: [], raw: [] }
  try {
    const topic = `fetch-${Date.now()}`
    await createTopic(broker.address, topic, PARTITIONS)
    const { tailRequest, answerBytes, oldRequest, oldAnswerBytes } = await fillForFetch(broker, topic)
    const load = loadOf(settings, answerBytes)
    for (let round = 0; round < settings.rounds; round++) {
      rows.tail.push(await runFetch(broker, settings, tailRequest, answerBytes))
      const pump = await startRaw('pump', { answerBytes })
      rows.raw.push(await run(pump, { ...load, request: tailRequest.toString('base64'), check: null }, answerBytes))
      await pump.stop()
      rows.old.push(await runFetch(broker, settings, oldRequest, oldAnswerBytes))
    }
    return {
      answerBytes,
      oldAnswerBytes,
      connections: settings.connections,
      inFlight: settings.inFlight,
      tail: { ...summary(rows.tail), residentMiB: round(residentMiB(broker.pid), 0) },
      old: summary(rows.old),
      raw: summary(rows.raw),
      ratio: ratio(rows.tail, rows.raw),
      ratioOld: ratio(rows.old, rows.raw),
    }
  } finally {
    await broker.stop()
    rmSync(dir, { recursive: true, force: true })
  }
}
