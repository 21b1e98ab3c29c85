import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import type { TlsClient } from '../../base/network.ts'
import { HttpError, type Reply } from '../../http/routes.ts'
import { ConfigError } from '../../node/config/config.ts'
import type { OwnListener } from '../own-target.ts'
import type { FromThread, RouteRequest, ThreadData, ToThread } from './messages.ts'

/** The program of the thread as seen from the bundled program, from the bundled library, and from this file. */
const PROGRAMS = ['console-thread.cjs', 'program/console-thread.cjs', 'main.js']

export interface RouteThreadOptions {
  readonly listener: OwnListener
  readonly tls: TlsClient | undefined
  metadataVersion(): number
}

/**
 * Runs routes on a thread, so that the clients of a broker do not wait while the console decodes, joins and prints
 * thousands of topics. The thread starts at once, so that the first page need not wait for it. After a failure, the next
 * request starts another.
 */
export class RouteThread {
  readonly #options: RouteThreadOptions
  readonly #waiting = new Map<number, { resolve(reply: Reply): void; reject(error: Error): void }>()
  #worker: Worker | undefined
  #lastId = 0
  #isClosed = false

  /** @throws ConfigError */
  constructor(options: RouteThreadOptions) {
    this.#options = options
    this.#worker = this.#start()
  }

  /** Resolves also with the reply of a route that has failed. Rejects if the thread ends first. */
  async run(request: RouteRequest): Promise<Reply> {
    if (this.#isClosed) throw closed()
    const { tls, metadataVersion } = this.#options
    const id = ++this.#lastId
    this.#worker ??= this.#start()
    this.#worker.ref()
    this.#worker.postMessage({
      ...request,
      id,
      tls: tls && { context: tls.context(), checksHostName: tls.checksHostName },
      metadataVersion: metadataVersion(),
    } satisfies ToThread)
    return new Promise((resolve, reject) => this.#waiting.set(id, { resolve, reject }))
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#end(closed())
  }

  #start(): Worker {
    const program = PROGRAMS.map((path) => fileURLToPath(new URL(path, import.meta.url))).find(existsSync)
    if (program === undefined) throw new ConfigError('The thread of the console is not built: run npm run build.')
    const workerData: ThreadData = { listener: this.#options.listener, hasTls: this.#options.tls !== undefined }
    // The flags and NODE_OPTIONS of a test runner would load its hooks into the thread.
    const worker = new Worker(program, { workerData, execArgv: [], env: {} })
    worker.on('message', ({ id, reply }: FromThread) => {
      this.#waiting.get(id)?.resolve(reply)
      this.#waiting.delete(id)
      if (this.#waiting.size === 0 && this.#worker === worker) worker.unref()
    })
    const ended = (reason: Error) => this.#worker === worker && this.#end(reason)
    worker.on('error', ended)
    worker.on('exit', () => ended(new Error('The thread of the console has ended.')))
    worker.unref()
    return worker
  }

  /** The connections of the thread end with it. */
  async #end(reason: Error): Promise<void> {
    const worker = this.#worker
    this.#worker = undefined
    for (const { reject } of this.#waiting.values()) reject(reason)
    this.#waiting.clear()
    await worker?.terminate()
  }
}

const closed = (): HttpError => new HttpError(503, 'The console has closed.')
