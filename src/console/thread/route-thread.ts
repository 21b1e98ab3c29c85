import type { TlsClient } from '../../base/network.ts'
import { Thread } from '../../base/system/thread.ts'
import { HttpError, type Reply } from '../../http/routes.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import type { OwnListener } from '../own-target.ts'
import type { RouteRequest, SchemaQuestion, ThreadData, ToThread } from './messages.ts'

export interface RouteThreadOptions {
  readonly listener: OwnListener
  readonly tls: TlsClient | undefined
  /** Returns the schemas of a running node, if the nodes have a schema registry. */
  readonly schemas?: (() => SchemaLookup) | undefined
  metadataVersion(): number
}

/**
 * Runs routes on a thread, so that the clients of a broker do not wait while the console decodes, joins and prints
 * thousands of topics, or searches records. The thread starts at once, so that the first page need not wait for it. After a failure, the next
 * request starts another.
 */
export class RouteThread {
  readonly #options: RouteThreadOptions
  readonly #thread: Thread<ToThread, Reply>
  #isClosed = false

  /** @throws ExpectedError if the program of the thread is not built */
  constructor(options: RouteThreadOptions) {
    this.#options = options
    const { listener, tls, schemas } = options
    const data: ThreadData = { listener, hasTls: tls !== undefined, hasRegistry: schemas !== undefined }
    const answer = ({ method, args }: SchemaQuestion) => {
      const lookup = schemas!()
      return Reflect.apply(lookup[method], lookup, args)
    }
    this.#thread = new Thread({ name: 'console', unbundled: 'console/thread/main.js', data, answer })
    this.#thread.start()
  }

  /** Runs a route on the thread, and resolves with its reply, even an error reply. Rejects if the thread ends first. */
  async run(request: RouteRequest): Promise<Reply> {
    if (this.#isClosed) throw closed()
    const { tls, metadataVersion } = this.#options
    return this.#thread.call({
      ...request,
      tls: tls && { context: tls.context(), checksHostName: tls.checksHostName },
      metadataVersion: metadataVersion(),
    })
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#thread.end(closed())
  }
}

const closed = (): HttpError => new HttpError(503, 'The console has closed.')
