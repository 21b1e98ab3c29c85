// Runs scenarios one after another, each with a time limit, and prints the results in the Test Anything Protocol (TAP).
// Exits with 1 if any scenario fails. Usage:
//
//   scenario('name', async ({ broker, topic, note }) => { ... }, { deadlineMs })
//   await run('suite', { brokerConfig })
//
// If there are command-line arguments, a scenario runs only if its name contains one of the arguments.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { startBroker } from './broker.js'

const DEFAULT_DEADLINE_MS = 60_000
const scenarios = []
const runId = randomBytes(3).toString('hex')
let uniqueNames = 0

/**
 * A scenario throws this error if it cannot run in this environment. The runner prints the reason, and counts the
 * scenario as skipped.
 */
export class Skip extends Error {}

export function scenario(name, body, options = {}) {
  scenarios.push({ name, body, deadlineMs: options.deadlineMs })
}

/** Returns a name that no earlier run has used, so that a suite can be repeated against the same broker. */
export function unique(prefix) {
  return `${prefix}-${runId}-${++uniqueNames}`
}

/**
 * Calls `probe` repeatedly, and resolves with its first truthy result. If there is none within `deadlineMs`, rejects
 * with an error that includes `what`, a description of the awaited condition.
 */
export async function eventually(what, probe, deadlineMs = 30_000) {
  const end = Date.now() + deadlineMs
  let last
  for (;;) {
    try {
      const result = await probe()
      if (result) return result
      last = undefined
    } catch (error) {
      last = error
    }
    if (Date.now() > end) {
      throw new Error(`not within ${deadlineMs} ms: ${typeof what === 'function' ? what() : what}`, { cause: last })
    }
    await new Promise((resolve) => setTimeout(resolve, 25))
  }
}

async function underDeadline(promise, deadlineMs) {
  let timer
  const deadline = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`not finished after ${deadlineMs} ms`)), deadlineMs)
  })
  try {
    return await Promise.race([promise, deadline])
  } finally {
    clearTimeout(timer)
  }
}

function describe(error) {
  const lines = [error?.stack ?? String(error)]
  for (let cause = error?.cause; cause; cause = cause.cause) lines.push(`caused by: ${cause?.stack ?? cause}`)
  for (const inner of error?.errors ?? []) lines.push(`with: ${inner?.stack ?? inner}`)
  return lines.join('\n')
}

/**
 * Starts a broker and runs the declared scenarios. With `ownNodes` no broker is started, since the scenarios start
 * their own nodes. `deadlineMs` holds for the scenarios that state none.
 */
export async function run(
  suite,
  { brokerConfig = {}, scramUsers = [], ownNodes = false, deadlineMs: usualMs = DEFAULT_DEADLINE_MS } = {},
) {
  const wanted = process.argv.slice(2)
  const selected = scenarios.filter(({ name }) => !wanted.length || wanted.some((part) => name.includes(part)))
  assert(selected.length > 0, 'no scenario selected')
  const counts = { pass: 0, fail: 0, skip: 0 }
  process.on('unhandledRejection', (error) => {
    console.log(`# unhandled rejection: ${describe(error).replaceAll('\n', '\n# ')}`)
    counts.fail++
  })
  const broker = ownNodes ? undefined : await startBroker({ config: brokerConfig, scramUsers })
  console.log('TAP version 14')
  if (broker) console.log(`# ${suite} against ${broker.external ? 'the broker at ' : ''}${broker.bootstrap}`)
  console.log(`1..${selected.length}`)
  for (const [index, { name, body, deadlineMs = usualMs }] of selected.entries()) {
    const started = Date.now()
    const label = `${index + 1} - ${suite}: ${name}`
    const notes = []
    const context = { broker, bootstrap: broker?.bootstrap, unique, note: (text) => notes.push(text) }
    try {
      await underDeadline(body(context), deadlineMs)
      counts.pass++
      console.log(`ok ${label} # time=${Date.now() - started}ms`)
    } catch (error) {
      if (error instanceof Skip) {
        counts.skip++
        console.log(`ok ${label} # SKIP ${error.message}`)
      } else {
        counts.fail++
        console.log(`not ok ${label} # time=${Date.now() - started}ms`)
        console.log(`  ---\n  ${describe(error).replaceAll('\n', '\n  ')}\n  ...`)
        const log = broker?.recentLog()
        if (log) console.log(`  # log of the broker:\n  #   ${log.replaceAll('\n', '\n  #   ')}`)
      }
    }
    for (const text of notes) console.log(`  # ${text.replaceAll('\n', '\n  # ')}`)
  }
  await broker?.stop().catch((error) => {
    counts.fail++
    console.log(`not ok - at the stop of the broker: ${describe(error)}`)
  })
  console.log(`# ${suite}: ${counts.pass} passed, ${counts.fail} failed, ${counts.skip} skipped`)
  process.exit(counts.fail ? 1 : 0)
}
