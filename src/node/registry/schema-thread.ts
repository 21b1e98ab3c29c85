import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import type { Job, Outcome } from '../../registry/jobs/jobs.ts'
import type { JobThread } from '../../registry/ports.ts'

/** The program of the thread as seen from this file, from the bundled program, and from the bundled library. */
const PROGRAMS = ['schema-thread-main.js', 'schema-thread.cjs', 'program/schema-thread.cjs']

/** A thread that does one job after the other. It starts for a job, and ends when it has been idle or has failed. */
class SchemaThread implements JobThread {
  #worker: Worker | undefined
  #running: { resolve(outcome: Outcome): void; reject(error: Error): void } | undefined
  #last: Promise<unknown> = Promise.resolve()

  /** A job is copied to the thread only when its turn has come, so waiting jobs share the texts of stored schemas. */
  run(job: Job): Promise<Outcome> {
    const outcome = this.#last.then(() => this.#send(job))
    this.#last = outcome.catch(() => {})
    return outcome
  }

  async #send(job: Job): Promise<Outcome> {
    this.#worker ??= this.#start()
    const worker = this.#worker
    worker.ref()
    try {
      return await new Promise((resolve, reject) => {
        this.#running = { resolve, reject }
        worker.postMessage(job)
      })
    } finally {
      this.#running = undefined
      worker.unref()
    }
  }

  #start(): Worker {
    const program = PROGRAMS.map((path) => fileURLToPath(new URL(path, import.meta.url))).find(existsSync)
    if (program === undefined) throw new Error('the thread for schemas is not built: run npm run build')
    // The flags and NODE_OPTIONS of a test runner would load its hooks into the thread.
    const worker = new Worker(program, { execArgv: [], env: {} })
    worker.on('message', (message: Outcome | 'idle') => {
      if (message !== 'idle') return this.#running?.resolve(message)
      if (this.#running !== undefined) return
      this.#worker = undefined
      void worker.terminate()
    })
    worker.on('error', (error: Error) => {
      if (this.#worker !== worker) return
      this.#worker = undefined
      this.#running?.reject(error)
    })
    return worker
  }
}

/** For all registries of the process, so that a test with many brokers loads the libraries of the formats once. */
export const schemaThread: JobThread = new SchemaThread()
