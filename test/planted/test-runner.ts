import { type ChildProcess, fork } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Copy } from './copy.ts'

export interface Cost {
  readonly cpuMs: number
  /** How long the event loop had nothing to do. */
  readonly idleMs: number
}

export interface PassedTest extends Cost {
  /** The test's position in its file. */
  readonly index: number
  readonly title: string
  readonly reached: readonly string[]
}

export interface Order {
  readonly path: string
  /** The tests to run until one fails. By default all tests run. */
  readonly tests: readonly PassedTest[] | undefined
  readonly bug: string | undefined
}

/** A worker reports each test that passes, and at the end of an order the size of its heap. */
export type Progress = { readonly passed: PassedTest } | { readonly heapBytes: number }

/** Node never unloads a module, so a worker is replaced when it has grown to this size. */
const MAX_HEAP_BYTES = 2 ** 30

/** Runs tests in a process of test-worker.ts, and replaces that process when a bug has ended it. */
export class TestRunner {
  readonly #copy: Copy
  #worker: ChildProcess | undefined

  constructor(copy: Copy) {
    this.#copy = copy
  }

  /** Runs all tests of a file without a bug, and returns those that pass. Call it once, before `firstFailure`. */
  survey(file: string): Promise<PassedTest[]> {
    const path = this.#copy.path(file)
    writeFileSync(
      path,
      readFileSync(path, 'utf8').replace(/^import (?!type )(\w+).* from 'tap'/m, 'const $1 = plantedRoot'),
    )
    return this.#run({ path, tests: undefined, bug: undefined })
  }

  /** Returns the first of the tests that fails, hangs or ends the process. */
  async firstFailure(file: string, tests: readonly PassedTest[], bug?: string): Promise<PassedTest | undefined> {
    const passed = await this.#run({ path: this.#copy.path(file), tests, bug })
    return tests[passed.length]
  }

  /** Ends the process. The next run starts a new one. */
  stop(): void {
    this.#worker?.kill('SIGKILL')
    this.#worker = undefined
  }

  async #run(order: Order): Promise<PassedTest[]> {
    if (!this.#worker?.connected) this.#worker = this.#start()
    const worker = this.#worker
    const passed: PassedTest[] = []
    const isUsable = await new Promise<boolean>((resolve) => {
      worker.on('close', () => resolve(false))
      worker.on('message', (progress: Progress) => {
        if ('passed' in progress) passed.push(progress.passed)
        // tap sends messages of its own.
        else if ('heapBytes' in progress) resolve(progress.heapBytes < MAX_HEAP_BYTES)
      })
      worker.send(order, (error) => error && resolve(false))
    })
    worker.removeAllListeners('close').removeAllListeners('message')
    if (!isUsable) this.stop()
    return passed
  }

  #start(): ChildProcess {
    // A killed worker leaves its temporary files, so they go into the copy.
    const temporary = join(this.#copy.root, 'tmp')
    mkdirSync(temporary, { recursive: true })
    return fork(this.#copy.path('test/planted/test-worker.ts'), {
      cwd: this.#copy.root,
      env: { ...process.env, TAP_TIMEOUT: '0', TMPDIR: temporary, TEMP: temporary },
      execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32', '--no-flush-bytecode'],
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    })
  }
}
