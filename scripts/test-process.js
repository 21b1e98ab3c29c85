// Runs a process with tests, and prints what matters of its TAP output.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

/** Time limit of a process, in seconds. tap ends its tests then; a process that still does not exit is killed. */
const TIMEOUT_SECONDS = Number(process.env.TAP_TIMEOUT ?? 900)
/** TEST_NODE names another program that takes Node's arguments, such as Node for Windows under wine. */
const NODE = process.env.TEST_NODE ?? process.execPath
/** The result of a test at the top level. The lines of its assertions come before it. */
const RESULT = /^(not )?ok \d+ /
const TOTALS = /^# \{ total: \d+.*\}$/
const SKIPPED = /^ *ok \d+ - (.*?) # SKIP(?! filter)(.*)/
/**
 * Quick tests run much code for a short time, on cores that are all busy. V8's defaults would spend a third of the CPU
 * time in background threads, on optimizations that never pay off and on parallel garbage collection.
 */
const QUICK_FLAGS = ['--no-turbo-inlining', '--single-threaded-gc', '--min-semi-space-size=16', '--no-flush-bytecode']

/**
 * Prints failed tests without their passed assertions, and skipped tests. Returns the numbers of assertions.
 *
 * @param main the module that imports the test files
 * @param options `verbose` prints all output, and `printsTitles` the titles of passed tests
 */
export async function runTestProcess(main, files, { grep, bail, verbose, printsTitles, long }) {
  const flags = long ? [] : QUICK_FLAGS
  const env = { ...process.env, TAP_TIMEOUT: String(TIMEOUT_SECONDS) }
  if (grep !== undefined) env.TAP_GREP = grep
  if (bail) env.TAP_BAIL = '1'
  const limit = { timeout: (TIMEOUT_SECONDS + 10) * 1000, killSignal: 'SIGKILL' }
  const child = spawn(NODE, ['--enable-source-maps', ...flags, main], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
    ...limit,
  })
  const closed = once(child, 'close')
  const report = new Report(printsTitles)
  for await (const line of createInterface({ input: child.stdout })) {
    if (verbose) console.log(line)
    const text = report.read(line)
    if (!verbose && text !== undefined) console.log(text)
  }
  const [code, signal] = await closed
  const counts = report.counts ?? { passed: 0, failed: 0, skipped: 0 }
  if (counts.failed > 0 || (code === 0 && report.counts !== undefined)) return counts
  console.log([...report.pending, `not ok - the process of ${files.join(' ')} ended with ${signal ?? code}`].join('\n'))
  return { ...counts, failed: 1 }
}

/** Reads the TAP output of a process line by line. */
class Report {
  /** Numbers of assertions; undefined until the process has printed its totals. */
  counts
  /** Lines of the running test, except for its passed assertions. */
  pending = []
  #isInDiagnosis = false
  #printsTitles

  constructor(printsTitles) {
    this.#printsTitles = printsTitles
  }

  /** Returns the text to print for a line, if any. */
  read(line) {
    if (this.#isInDiagnosis && line.startsWith('  ')) {
      this.#isInDiagnosis = line !== '  ...'
      return line
    }
    this.#isInDiagnosis = false
    const [, title, reason] = SKIPPED.exec(line) ?? []
    if (title !== undefined) return `skipped - ${title}${reason && `:${reason}`}`
    if (RESULT.test(line)) return this.#endTest(line)
    if (TOTALS.test(line)) this.counts = countsIn(line)
    else if (!/^ +ok \d+/.test(line)) this.pending.push(line)
    return undefined
  }

  #endTest(result) {
    const lines = this.pending.splice(0)
    if (result.includes('# SKIP filter')) return undefined
    if (result.startsWith('ok')) return this.#printsTitles ? result.replace(/^ok \d+/, 'ok') : undefined
    this.#isInDiagnosis = true
    return [...lines, result].join('\n')
  }
}

function countsIn(totals) {
  const count = (name) => Number(new RegExp(`${name}: (\\d+)`).exec(totals)?.[1] ?? 0)
  return { passed: count('pass'), failed: count('fail'), skipped: count('skip') }
}
