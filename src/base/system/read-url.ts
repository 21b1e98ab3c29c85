import { createReadStream } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { fileURLToPath } from 'node:url'
import type { ReadUrl } from '../read-url.ts'
import { followingNames, repeatIfMoved } from './http-by-name.ts'
import { readStream } from './read-stream.ts'
import { systemTimers } from './time.ts'

const DOCUMENT_LIMITS = { timeoutMs: 5000, maxBytes: 1024 * 1024 }

export interface HttpExchange {
  readonly method: string
  /**
   * If set, this is sent in place of the URL's path and query. It is not normalized, so it can contain a `..` segment.
   */
  readonly path?: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | undefined
  /** Certificates to trust, as PEM. */
  readonly ca?: string | undefined
  /** The time limit for sending the request and receiving the whole response. */
  readonly timeoutMs: number
  /** The maximum size of the response body. */
  readonly maxBytes: number
  readonly signal?: AbortSignal | undefined
}

export const readUrl: ReadUrl = (url, post) =>
  withinTime(DOCUMENT_LIMITS.timeoutMs, async (signal) => {
    const { maxBytes } = DOCUMENT_LIMITS
    if (url.protocol === 'file:') return readStream(createReadStream(fileURLToPath(url), { signal }), maxBytes)
    const headers = { accept: 'application/json', ...post?.headers }
    const response = await send(url, { method: post ? 'POST' : 'GET', headers, body: post?.body }, signal)
    if (response.statusCode === 200) return readStream(response, maxBytes)
    response.destroy()
    throw new Error(`the server answered with HTTP status ${response.statusCode}`)
  }).catch((error: Error) => {
    if (!/SELF_SIGNED|UNABLE_TO_/.test((error.cause as NodeJS.ErrnoException | undefined)?.code ?? '')) throw error
    // Newer releases of Node add their own advice after a semicolon.
    throw new Error(`${error.message.split(';')[0]}: name the server's CA in NODE_EXTRA_CA_CERTS`, {
      cause: error.cause,
    })
  })

/**
 * Sends one HTTP request and returns the response, even if it has an error status. If the request fails, rejects with
 * an error message that is written for users.
 */
export const exchangeHttp = (url: URL, exchange: HttpExchange): Promise<{ status: number; body: Buffer }> =>
  withinTime(exchange.timeoutMs, async (signal) => {
    const response = await send(url, exchange, exchange.signal ? AbortSignal.any([signal, exchange.signal]) : signal)
    return { status: response.statusCode!, body: await readStream(response, exchange.maxBytes) }
  })

async function withinTime<T>(timeoutMs: number, read: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const aborting = new AbortController()
  const timer = systemTimers.after(timeoutMs, () => aborting.abort())
  try {
    return await read(aborting.signal)
  } catch (cause) {
    if (aborting.signal.aborted) throw new Error(`no complete answer within ${timeoutMs} ms`, { cause })
    // If the error has no message, its code is used as the message. For example, a failure to connect to a host with
    // several addresses gives an AggregateError, which has a code but no message.
    throw new Error((cause as Error).message || (cause as NodeJS.ErrnoException).code, { cause })
  } finally {
    timer.cancel()
  }
}

/**
 * Sends an HTTP request, without following redirects. It uses node:http because tests often replace the global `fetch`.
 */
async function send(
  url: URL,
  { method, path, headers, body, ca }: Omit<HttpExchange, 'timeoutMs' | 'maxBytes'>,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const http = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
  // `signal` has the time limit.
  const agent = followingNames(new http.Agent(), Number.POSITIVE_INFINITY)
  const options = { method, headers, ca, ...(path !== undefined && { path }), agent, signal }
  return repeatIfMoved(
    () =>
      new Promise((resolve, reject) => {
        http.request(url, options, resolve).on('error', reject).end(body)
      }),
  )
}
