// A process that runs test files on request, with or without a drawn bug. The broker's modules are loaded only once.
import { on } from 'node:events'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import * as fc from 'fast-check'
import t, { type Test } from 'tap'
import { PROPERTY_SEED } from '../property-seed.ts'
import { switches } from './switches.ts'
import type { Cost, Order, Progress } from './test-runner.ts'
import { cpuMs } from './watchdog.ts'

/** The limits for loading a file, and for a test whose usual cost is not known. */
const GENEROUS: Cost = { cpuMs: 120_000, idleMs: 60_000 }

const watchdog = new Worker(new URL('./watchdog.ts', import.meta.url))
const idleMs = () => performance.eventLoopUtilization().idle
const report = (progress: Progress) => process.send!(progress)
let idleLimitMs = Number.POSITIVE_INFINITY
let imports = 0

/** Ends the process if it computes or waits for too long. Unlike the clock, neither grows much on a busy machine. */
function allow(cost: Cost): void {
  watchdog.postMessage(cpuMs() + cost.cpuMs)
  idleLimitMs = idleMs() + cost.idleMs
}

/** Evaluates a test file anew, with `parent` in the place of tap's root test. Returns the arguments of its tests. */
async function load(path: string, parent: Test): Promise<Parameters<Test['test']>[]> {
  const declared: Parameters<Test['test']>[] = []
  const test = (...args: Parameters<Test['test']>) => declared.push(args)
  const plantedRoot = new Proxy(
    {},
    { get: (_, key) => (key === 'test' ? test : Reflect.get(parent, key).bind(parent)) },
  )
  Object.assign(globalThis, { plantedRoot })
  await import(`${pathToFileURL(path)}?${imports++}`)
  return declared
}

async function run({ path, tests, bug }: Order, parent: Test): Promise<void> {
  allow(GENEROUS)
  for (const [index, args] of (await load(path, parent)).entries()) {
    const usual = tests?.find((test) => test.index === index)
    if (tests && !usual) continue
    allow(usual ? { cpuMs: 3000 + 4 * usual.cpuMs, idleMs: 3000 + 4 * usual.idleMs } : GENEROUS)
    switches.active = bug
    switches.reached.clear()
    const [cpuBefore, idleBefore] = [cpuMs(), idleMs()]
    const result = await parent.test(...args)
    switches.active = undefined
    const cost = { cpuMs: cpuMs() - cpuBefore, idleMs: idleMs() - idleBefore }
    if (result?.ok !== false)
      report({ passed: { index, title: String(args[0]), reached: [...switches.reached], ...cost } })
    else if (tests) return
  }
}

fc.configureGlobal({ seed: PROPERTY_SEED, endOnFailure: true })
const kill = () => process.kill(process.pid, 'SIGKILL')
setInterval(() => idleMs() > idleLimitMs && kill(), 250)
process.on('disconnect', kill)
const orders = on(process, 'message')
t.test('orders', { diagnostic: false }, async (t) => {
  for await (const [order] of orders) {
    await t.test(order.path, (parent) => run(order, parent))
    idleLimitMs = Number.POSITIVE_INFINITY
    report({ heapBytes: process.memoryUsage().heapUsed })
  }
}).then(kill)
