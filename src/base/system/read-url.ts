import { createReadStream } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import type { ReadUrl, UrlPost } from '../read-url.ts'
import { systemTimers } from './time.ts'

const TIMEOUT_MS = 5000
const MAX_BYTES = 1024 * 1024

/** Uses node:http rather than the global `fetch`, which tests often replace. Follows no redirect. */
export const readUrl: ReadUrl = async (url, post) => {
  const aborting = new AbortController()
  const { signal } = aborting
  const timer = systemTimers.after(TIMEOUT_MS, () => aborting.abort())
  try {
    const isFile = url.protocol === 'file:'
    return await bytesOf(isFile ? createReadStream(fileURLToPath(url), { signal }) : await request(url, post, signal))
  } catch (cause) {
    if (signal.aborted) throw new Error(`no complete answer within ${TIMEOUT_MS} ms`, { cause })
    // A host with several addresses fails with an AggregateError, which has only a code.
    throw new Error((cause as Error).message || (cause as NodeJS.ErrnoException).code, { cause })
  } finally {
    timer.cancel()
  }
}

async function request(url: URL, post: UrlPost | undefined, signal: AbortSignal): Promise<IncomingMessage> {
  const http = url.protocol === 'https:' ? await import('node:https') : await import('node:http')
  const options = { method: post ? 'POST' : 'GET', headers: { accept: 'application/json', ...post?.headers } }
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    http
      .request(url, { ...options, agent: false, signal }, resolve)
      .on('error', reject)
      .end(post?.body)
  })
  if (response.statusCode === 200) return response
  response.destroy()
  throw new Error(`the server answered with HTTP status ${response.statusCode}`)
}

async function bytesOf(stream: Readable): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream) {
    bytes += chunk.length
    if (bytes > MAX_BYTES) throw new Error(`it has more than ${MAX_BYTES} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
