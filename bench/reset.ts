import { type RunningBroker, startBroker } from '../src/entry/library/start-broker.ts'
import { withBroker } from './child.ts'
import type { Settings } from './main.ts'
import { median, round } from './numbers.ts'
import { batchOf, produceRequest, sendOnce } from './workload.ts'

const TOPICS = Array.from({ length: 20 }, (_, i) => `topic-${i}`)
const RECORDS = 10_000
const FILES = 200

/**
 * Measures how long a test broker takes to start, to clear and to reset, both as a separate process and inside the test process.
 * Also compares two ways to run many test files: with one shared broker, and with a new broker for each file.
 */
export async function reset({ rounds }: Settings): Promise<object> {
  const resets: number[] = []
  const clears: number[] = []
  const starts: number[] = []
  const processes: number[] = []
  for (let i = 0; i <= rounds; i++) {
    const topics = TOPICS.flatMap((name) => ['--topic', `${name}:1`])
    const processMs = await withBroker(async ({ readyMs }) => readyMs, topics)
    const from = performance.now()
    const broker = await startBroker({ topics: TOPICS })
    const startMs = performance.now() - from
    await fill(broker)
    const clearMs = await timed(() => broker.clear())
    await fill(broker)
    const resetMs = await timed(() => broker.reset())
    await broker.stop()
    // The first round is left out of the result, because it only serves to load the program's files into the page
    // cache.
    if (i === 0) continue
    clears.push(clearMs)
    resets.push(resetMs)
    starts.push(startMs)
    processes.push(processMs)
  }
  const [resetMs, startMs, processMs] = [resets, starts, processes].map(median) as [number, number, number]
  return {
    clearMs: round(median(clears), 1),
    resetMs: round(resetMs, 1),
    startMs: round(startMs, 1),
    processStartMs: round(processMs, 1),
    clearPerReset: round(median(clears) / resetMs, 2),
    resetPerStart: round(resetMs / startMs, 2),
    resetPerProcessStart: round(resetMs / processMs, 2),
    files: FILES,
    sharedSeconds: round((await timed(filesThatShare)) / 1000, 2),
    ownSeconds: round((await timed(filesWithTheirOwn)) / 1000, 2),
  }
}

async function timed(work: () => Promise<void>): Promise<number> {
  const from = performance.now()
  await work()
  return performance.now() - from
}

async function fill({ bootstrapServers }: RunningBroker): Promise<void> {
  const batch = batchOf((RECORDS / TOPICS.length) * 112, 100)
  await Promise.all(TOPICS.map((topic) => sendOnce(bootstrapServers, produceRequest(topic, 1, batch))))
}

/** Imitates a small test file of an application: produces one record, and waits until the record can be read. */
async function runFile(broker: RunningBroker): Promise<void> {
  await sendOnce(broker.bootstrapServers, produceRequest('orders', 1, batchOf(100, 80)))
  await broker.waitForMessages('orders', 1)
}

async function filesThatShare(): Promise<void> {
  const broker = await startBroker({ topics: ['orders'] })
  for (let file = 0; file < FILES; file++) {
    await runFile(broker)
    await broker.reset()
  }
  await broker.stop()
}

async function filesWithTheirOwn(): Promise<void> {
  for (let file = 0; file < FILES; file++) {
    const broker = await startBroker({ topics: ['orders'] })
    await runFile(broker)
    await broker.stop()
  }
}
