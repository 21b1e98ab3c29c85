// Runs a process with tests, and prints what matters of its TAP output.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { needs } from './test-needs.js'

/** TEST_NODE names another program that takes Node's arguments, such as Node for Windows under wine. */
const NODE = process.env.TEST_NODE ?? process.execPath
/** The result of a test at the top level. The lines of its assertions come before it. */
const RESULT = /^(not )?ok \d+ /
const TOTALS = /^# \{ total: \d+.*\}$/
/** The line of test-files.js, with the CPU time of the file and the totals of the process. */
const END_OF_FILE = /^# end of file after (\d+) ms: /
const SKIPPED = /^ *ok \d+ - (.*?) # SKIP(?! filter)(.*)/
/**
 * Tests run much code for a short time, on busy cores. V8's defaults would spend a third of the
 * CPU time in background threads, on optimizations that never pay off and on parallel garbage collection.
 */
const SHORT_RUN_FLAGS = ['--no-turbo-inlining', '--single-threaded-gc']
const SHARED_FLAGS = [...SHORT_RUN_FLAGS, '--min-semi-space-size=16', '--no-flush-bytecode']

/**
 * Runs test files in one process. Prints failed tests without their passed assertions, and skipped tests. Returns the
 * numbers of assertions, and the files that the process has not reached because one has ended it.
 *
 * @param options `verbose` prints all output, `printsTitles` the titles of passed tests, and `times` the cost of each file
 */
export async function runTestProcess(files, options) {
  const child = start(files, options)
  const closed = once(child, 'close')
  const lines = createInterface({ input: child.stdout })
  const report = new Report(files, options)
  const seconds = limitOf(files)
  let overrun
  const kill = () => {
    overrun = `not finished after ${seconds} s, the time limit of a test file (TAP_TIMEOUT)`
    child.kill('SIGKILL')
    // A process that the test has started may keep the pipe open.
    lines.close()
    child.stdout.destroy()
  }
  const timer = seconds > 0 ? setTimeout(kill, seconds * 1000) : undefined
  for await (const line of lines) {
    if (END_OF_FILE.test(line)) timer?.refresh()
    const text = report.read(line)
    if (options.verbose) console.log(line)
    else if (text !== undefined) console.log(text)
  }
  const [code, signal] = await closed
  clearTimeout(timer)
  const { counts, unfinished, pending } = report
  const hasEndedInOrder = report.isOver && (code === 0 || counts.failed > 0)
  if (hasEndedInOrder && overrun === undefined) return { counts, rest: unfinished }
  const subject = report.isOver ? `the clean-up after ${report.lastEnded} and the files before it` : unfinished.shift()
  console.log([...pending, `not ok - ${subject}: ${overrun ?? `the process ended with ${signal ?? code}`}`].join('\n'))
  return { counts: { ...counts, failed: Math.max(counts.failed, 1) }, rest: unfinished }
}

function start(files, { grep, bail, variables }) {
  const env = { ...process.env, ...variables, TAP_TIMEOUT: '0', TEST_FILES: JSON.stringify(files) }
  if (grep !== undefined) env.TAP_GREP = grep
  if (bail) env.TAP_BAIL = '1'
  // With this variable, each start of Node parses all root certificates. No test reaches another machine.
  delete env.NODE_EXTRA_CA_CERTS
  // tap names the folders of `t.testdir()` after the arguments, so each process has its own.
  const args = [...flagsOf(files), 'scripts/test-files.js', randomBytes(4).toString('hex')]
  return spawn(NODE, args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
}

function flagsOf(files) {
  if (files.length > 1 || !isLong(files[0])) return SHARED_FLAGS
  return needs(files[0], 'default flags') ? [] : SHORT_RUN_FLAGS
}

/** Returns the time limit of each file in seconds; 0 is none. A quick file needs a hundredth of it on an idle machine. */
const limitOf = (files) => Number(process.env.TAP_TIMEOUT ?? (files.some(isLong) ? 900 : 300))

export const isLong = (file) => file.endsWith('.long.test.ts')

/** Reads the TAP output of a process line by line. */
class Report {
  /** Numbers of assertions in the files that have ended. */
  counts = { passed: 0, failed: 0, skipped: 0 }
  /** The running file, and those after it. */
  unfinished
  lastEnded
  /** Lines of the running test, except for its passed assertions. */
  pending = []
  #isInDiagnosis = false
  #hasFailedFile = false
  #options

  constructor(files, options) {
    this.unfinished = [...files]
    this.#options = options
  }

  /** True if the process starts no further file: all have ended, or one has failed. */
  get isOver() {
    return this.unfinished.length === 0 || this.#hasFailedFile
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
    if (END_OF_FILE.test(line)) return this.#endFile(line)
    if (TOTALS.test(line)) this.counts = countsIn(line)
    else if (!/^ +ok \d+/.test(line)) this.pending.push(line)
    return undefined
  }

  #endFile(line) {
    const file = this.unfinished.shift()
    const before = this.counts
    this.counts = countsIn(line)
    this.lastEnded = file
    this.#hasFailedFile = this.counts.failed > 0
    if (this.#hasFailedFile) return `not ok - ${file}`
    const seconds = (END_OF_FILE.exec(line)[1] / 1000).toFixed(2)
    return this.#options.times
      ? `${seconds} s of CPU, ${this.counts.passed - before.passed} passed: ${file}`
      : undefined
  }

  #endTest(result) {
    const lines = this.pending.splice(0)
    if (result.includes('# SKIP filter')) return undefined
    if (result.startsWith('ok')) return this.#options.printsTitles ? result.replace(/^ok \d+/, 'ok') : undefined
    this.#isInDiagnosis = true
    return [...lines, result].join('\n')
  }
}

function countsIn(totals) {
  const count = (name) => Number(new RegExp(`${name}: (\\d+)`).exec(totals)?.[1] ?? 0)
  return { passed: count('pass'), failed: count('fail'), skipped: count('skip') }
}
