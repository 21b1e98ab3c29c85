import type { IncomingMessage } from 'node:http'
import { decodeTextFile } from '../base/text-file.ts'
import { HttpError, type HttpRequest } from './routes.ts'

export class BodyTooLarge extends HttpError {
  constructor(maxBytes: number) {
    super(413, `a request has at most ${maxBytes} bytes`)
  }
}

/** The rest of a body that is too large is read and dropped, so that a client that still sends gets the answer. */
export function readBody(incoming: IncomingMessage, maxBytes: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    incoming.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes <= maxBytes) return void chunks.push(chunk)
      chunks.length = 0
      reject(new BodyTooLarge(maxBytes))
    })
    incoming.on('end', () => resolve(Buffer.concat(chunks)))
    const left = () => reject(new HttpError(400, 'the connection was closed before the end of the request'))
    if (incoming.destroyed) left()
    else incoming.on('error', left)
  })
}

/** Returns the body as a JSON object, which is empty if there is no body. @throws HttpError */
export const jsonBody = async (request: HttpRequest, maxBytes: number) => parseJsonBody(await request.body(maxBytes))

/** @throws HttpError */
export function parseJsonBody(bytes: Buffer): Record<string, unknown> {
  if (bytes.length === 0) return {}
  let body: unknown
  try {
    body = JSON.parse(decodeTextFile(bytes))
  } catch (error) {
    throw new HttpError(400, `the body must be a JSON object: ${(error as Error).message}`)
  }
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    throw new HttpError(400, 'the body must be a JSON object')
  return body as Record<string, unknown>
}
