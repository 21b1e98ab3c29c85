import http, { type ClientRequest, type IncomingMessage } from 'node:http'
import https from 'node:https'
import { AwsV4Signer } from 'aws4fetch'
import { type BucketLocation, type Credentials, ObjectStoreError, STORE_CLOSED } from '../../object-store.ts'
import { followingNames, repeatIfMoved } from '../http-by-name.ts'
import { readStream } from '../read-stream.ts'
import { readCredentials } from './credentials-file.ts'
import { errorOfResponse, notS3, reasonOf } from './s3-errors.ts'

/** An attempt ends after this many timeouts even if bytes still trickle. */
const TIMEOUTS_PER_ATTEMPT = 20
const MAX_SOCKETS = 64
/** A page of 1,000 keys of the greatest length has under 2 MiB. */
const MAX_DOCUMENT_BYTES = 8 * 1024 * 1024
export const RANGE_NOT_SATISFIABLE = 416

export interface S3Request {
  /** Completes "cannot ..." in a message. */
  readonly what: string
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** The whole key; empty for the bucket. */
  readonly key: string
  readonly query?: Readonly<Record<string, string>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** The server may work on the request in silence for the whole attempt. */
  readonly isSlow?: boolean
}

/**
 * Signs, sends and repeats the requests to one bucket. It follows no redirect, and uses node:http because tests often
 * replace the global `fetch`. Signatures need the real time, whatever a test clock says.
 */
export class S3Client {
  readonly #location: BucketLocation
  readonly #transport: typeof http | typeof https
  readonly #agent: http.Agent
  readonly #signingKeys = new Map<string, ArrayBuffer>()
  /** Each ends a running attempt or pause. */
  readonly #running = new Set<() => void>()
  #closed = false

  constructor(location: BucketLocation) {
    this.#location = location
    this.#transport = location.url.startsWith('https:') ? https : http
    const agent = new this.#transport.Agent({ keepAlive: true, maxSockets: MAX_SOCKETS, timeout: location.timeoutMs })
    // The look-up gives up first, so that the error names DNS. The next attempt gets a late answer.
    this.#agent = followingNames(agent, location.timeoutMs / 2)
  }

  /** `receive` reads a successful response to its end, in each attempt anew. */
  async send<T>(request: S3Request, receive: (response: IncomingMessage) => Promise<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await repeatIfMoved(() => this.#attempt(request, receive))
      } catch (cause) {
        const code = cause instanceof ObjectStoreError ? cause.code : this.#closed ? 'closed' : 'unavailable'
        const delayMs = this.#location.retryDelaysMs[attempt]
        if (code !== 'unavailable' || delayMs === undefined || this.#closed) {
          const { host } = new URL(this.#location.url)
          throw new ObjectStoreError(code, `cannot ${request.what} at ${host}: ${reasonOf(cause as Error)}`, cause)
        }
        await this.#pause(delayMs * (0.5 + Math.random() / 2))
      }
    }
  }

  /** Returns the XML of the response, which must have this element. S3 may report an error under the status 200. */
  document(request: S3Request, element: string): Promise<string> {
    return this.send(request, async (response) => {
      const xml = String(await bodyOf(response))
      if (xml.includes(`</${element}>`)) return xml
      throw xml.includes('</Error>') ? errorOfResponse(200, xml) : notS3()
    })
  }

  close(): void {
    this.#closed = true
    for (const end of this.#running) end()
    this.#agent.destroy()
  }

  async #attempt<T>(request: S3Request, receive: (response: IncomingMessage) => Promise<T>): Promise<T> {
    const { timeoutMs, region, credentials: given } = this.#location
    const credentials = 'file' in given ? await readCredentials(given.file, given.profile) : given
    const outgoing = await this.#open(request, credentials)
    let interruption: Error | undefined
    const interrupt = (reason = STORE_CLOSED) => {
      interruption = new Error(reason)
      outgoing.destroy(interruption)
    }
    const limitMs = timeoutMs * TIMEOUTS_PER_ATTEMPT
    const timer = setTimeout(() => interrupt(`no complete answer within ${limitMs} ms`), limitMs)
    if (!request.isSlow) outgoing.on('timeout', () => interrupt(`no answer within ${timeoutMs} ms`))
    this.#running.add(interrupt)
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        outgoing.on('response', resolve).on('error', reject).end(request.body)
      })
      const status = response.statusCode!
      if (status < 300 || (status === RANGE_NOT_SATISFIABLE && request.headers?.range)) return await receive(response)
      const actual = String(response.headers['x-amz-bucket-region'] ?? region)
      throw errorOfResponse(status, String(await bodyOf(response)), {
        otherRegion: actual === region ? undefined : actual,
        requestId: response.headers['x-amz-request-id'],
        secrets: Object.values(credentials),
      })
    } catch (error) {
      outgoing.destroy()
      throw interruption ?? error
    } finally {
      clearTimeout(timer)
      this.#running.delete(interrupt)
    }
  }

  async #open(
    { method, key, query = {}, headers = {}, body }: S3Request,
    credentials: Credentials,
  ): Promise<ClientRequest> {
    const { url: bucketUrl, region, timeoutMs } = this.#location
    const search = Object.entries(query).map(([name, value]) => `${name}=${encoded(value)}`)
    const url = `${bucketUrl}${key.split('/').map(encoded).join('/')}?${search.join('&')}`
    const datetime = new Date(Date.now()).toISOString().replace(/[:-]|\.\d+/g, '')
    // Each day has its own signing key.
    if (this.#signingKeys.size > 1) this.#signingKeys.clear()
    const scope = { service: 's3', region, datetime, cache: this.#signingKeys }
    const signed = await new AwsV4Signer({ method, url, headers, ...scope, ...credentials }).sign()
    if (this.#closed) throw new Error(STORE_CLOSED)
    const all = { ...Object.fromEntries(signed.headers), ...(body && { 'content-length': body.length }) }
    return this.#transport.request(url, { method, headers: all, agent: this.#agent, timeout: timeoutMs })
  }

  /** Unlike `Timers`, this keeps the process alive: a command has nothing else to wait for. */
  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer)
        this.#running.delete(end)
        resolve()
      }
      const timer = setTimeout(end, delayMs)
      this.#running.add(end)
    })
  }
}

/** Encodes as the signature does (RFC 3986). */
const encoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`)

export const bodyOf = (response: IncomingMessage, maxBytes = MAX_DOCUMENT_BYTES): Promise<Buffer> =>
  readStream(response, maxBytes, (reason) => new ObjectStoreError('damaged', reason))
