import { existsSync } from 'node:fs'
import Module from 'node:module'
import { fileURLToPath } from 'node:url'
import { parentPort, Worker } from 'node:worker_threads'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { ThreadProgram, WorkerThread } from '../ports.ts'

export interface ThreadOptions extends ThreadProgram {
  /** The value that the worker thread receives as `workerData`. */
  readonly data?: unknown
  /** Answers the requests that the worker thread sends with `askParent`. */
  answer?(question: never): unknown
}

class NotBuiltError extends ExpectedError {}
class ParentError extends ExpectedError {}

interface Numbered<T> {
  readonly id: number
  readonly body: T
}

/**
 * A worker's request to its parent thread, and the parent's reply. `asked` is the id that pairs them. If the parent
 * throws, the reply carries the error message in `failure`.
 */
type Question = { readonly asked: number; readonly question: unknown }
type Answer = { readonly asked: number; readonly answer?: unknown; readonly failure?: string }

/**
 * A worker thread that answers requests from the parent thread. The worker's script must call `answerCalls` to handle
 * the requests. The worker keeps the process alive only while a request is unanswered. If the worker ends for any
 * reason, the next request starts a new worker.
 */
export class Thread<Request, Response> implements WorkerThread<Request, Response> {
  readonly #options: ThreadOptions
  readonly #unanswered = new Map<number, { resolve(response: Response): void; reject(error: Error): void }>()
  #worker: Worker | undefined
  #lastId = 0

  constructor(options: ThreadOptions) {
    this.#options = options
  }

  /** Starts the thread ahead of the first call. @throws ExpectedError if the thread's script has not been built */
  start(): void {
    this.#worker ??= this.#spawn()
  }

  /**
   * Sends a request to the thread and resolves with its response. Rejects if the thread ends before it has answered.
   */
  call(request: Request): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#worker ??= this.#spawn()
      const id = ++this.#lastId
      this.#worker.postMessage({ id, body: request } satisfies Numbered<Request>)
      this.#unanswered.set(id, { resolve, reject })
      this.#worker.ref()
    })
  }

  /** Ends the thread. Any sockets that the thread has opened are closed, and unanswered calls reject with `reason`. */
  async end(reason = new Error(`the ${this.#options.name} thread has ended`)): Promise<void> {
    const worker = this.#worker
    this.#worker = undefined
    for (const { reject } of this.#unanswered.values()) reject(reason)
    this.#unanswered.clear()
    await worker?.terminate()
  }

  #spawn(): Worker {
    const program = findProgram(this.#options)
    // The worker inherits neither this process's Node flags nor NODE_OPTIONS. Otherwise the hooks that a test runner
    // loads through these settings would also be loaded into the worker.
    const env = program.endsWith('.ts') ? { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? '' } : {}
    const worker = new Worker(program, { workerData: this.#options.data, execArgv: yarnLoaderFlags(program), env })
    const isCurrent = () => this.#worker === worker
    worker.on('message', (message: Numbered<Response> | Question | 'idle') => {
      if (typeof message === 'object' && 'asked' in message) void this.#answer(worker, message)
      else if (isCurrent()) this.#receive(message)
    })
    worker.on('error', (error: Error) => isCurrent() && this.end(error))
    worker.on('exit', () => isCurrent() && this.end())
    worker.unref()
    return worker
  }

  async #answer(worker: Worker, { asked, question }: Question): Promise<void> {
    try {
      worker.postMessage({ asked, answer: await this.#options.answer!(question as never) } satisfies Answer)
    } catch (error) {
      worker.postMessage({ asked, failure: (error as Error).message } satisfies Answer)
    }
  }

  #receive(message: Numbered<Response> | 'idle'): void {
    if (message === 'idle') {
      // End the idle thread, unless a new call was sent while the 'idle' message was in transit.
      if (this.#unanswered.size === 0) void this.end()
      return
    }
    this.#unanswered.get(message.id)?.resolve(message.body)
    this.#unanswered.delete(message.id)
    if (this.#unanswered.size === 0) this.#worker?.unref()
  }
}

/**
 * Runs inside a worker thread, and answers the parent's `Thread.call` requests with `answer`. If `answer` throws, the
 * thread ends.
 *
 * @param idleMs the time without any call after which the thread ends
 */
export function answerCalls<Request, Response>(
  answer: (request: Request) => Response | Promise<Response>,
  idleMs?: number,
): void {
  const port = parentPort!
  const idle = idleMs === undefined ? undefined : setTimeout(() => port.postMessage('idle'), idleMs)
  port.on('message', async (message: Numbered<Request> | Answer) => {
    if ('asked' in message) return questions.get(message.asked)!(message)
    const { id, body } = message
    port.postMessage({ id, body: await answer(body) } satisfies Numbered<Response>)
    idle?.refresh()
  })
}

const questions = new Map<number, (answer: Answer) => void>()
let lastAsked = 0

/**
 * Calls the parent thread's `ThreadOptions.answer` callback from a worker, and resolves with its result. Rejects with
 * an ExpectedError if the callback throws. Call `answerCalls` first: it installs the message listener that receives the
 * reply.
 */
export async function askParent<T>(question: unknown): Promise<T> {
  const asked = ++lastAsked
  parentPort!.postMessage({ asked, question } satisfies Question)
  const { answer, failure } = await new Promise<Answer>((resolve) => questions.set(asked, resolve))
  questions.delete(asked)
  if (failure !== undefined) throw new ParentError(failure)
  return answer as T
}

function findProgram({ name, unbundled }: ThreadOptions): string {
  // The second path is for code that runs unbundled.
  const paths = [`${name}-thread.cjs`, `../../${unbundled}`]
  const program = paths.map((path) => fileURLToPath(new URL(path, import.meta.url))).find(existsSync)
  if (program === undefined) throw new NotBuiltError(`the ${name} thread is not built: run npm run build`)
  return program
}

/**
 * Yarn's Plug'n'Play adds the function `findPnpApi` to `node:module`. That function returns the package resolver of the
 * Yarn project that contains `file`, or null if the file is not in a Yarn project.
 */
interface YarnModule {
  findPnpApi?(file: string): { resolveRequest(request: 'pnpapi', issuer: null): string } | null
}

/**
 * Returns the flags that load Yarn's loader into a thread. With Plug'n'Play there is no node_modules, and a thread
 * finds packages only through that loader.
 */
function yarnLoaderFlags(program: string): string[] {
  const loader = (Module as YarnModule).findPnpApi?.(program)?.resolveRequest('pnpapi', null)
  return loader === undefined ? [] : ['--require', loader]
}
