// Reads and parses JSON request bodies, within a memory limit that all requests share. A large body is parsed in steps,
// so that it does not block the event loop.
import type { IncomingMessage } from 'node:http'
import { isObject } from '../base/json/value.ts'
import { ownLoopTurn } from '../base/system/loop-turns.ts'
import { decodeTextFile, markedEncoding } from '../base/text-file.ts'
import { type BodyLease, MAX_BODY_VALUES } from './body-budget.ts'
import { JsonOutline, type LongList } from './json-outline.ts'
import { HttpError } from './routes.ts'

/**
 * Limits how many JSON values are parsed in one uninterrupted step. A body that cannot be split into steps of this size
 * is refused, because it would block the event loop.
 */
const MAX_INDIVISIBLE_VALUES = 100_000
/** A body up to this size is parsed at once, without first yielding to the event loop. */
const TINY_BYTES = 4096

type Parse = (text: string) => unknown

export class BodyTooLarge extends HttpError {
  constructor(message: string) {
    super(413, message)
  }
}

const notAnObject = (reason?: string): HttpError =>
  new HttpError(400, `the body must be a JSON object${reason === undefined ? '' : `: ${reason}`}`)

/**
 * Parses the request body as a JSON object. Returns an empty object if there is no body. Throws an HttpError if the
 * body is too large or is not a JSON object.
 */
export async function readJsonBody(
  incoming: IncomingMessage,
  maxBytes: number,
  lease: BodyLease,
  parse: Parse = JSON.parse,
): Promise<Record<string, unknown>> {
  const text = await asUtf8(await readBytes(incoming, maxBytes, lease))
  if (text.length === 0) return {}
  const { values, indivisibleValues, longLists } = await JsonOutline.of(text)
  if (values > MAX_BODY_VALUES) throw new BodyTooLarge(`a request has at most ${MAX_BODY_VALUES} JSON values`)
  if (indivisibleValues > MAX_INDIVISIBLE_VALUES)
    throw new BodyTooLarge(
      `a request has at most ${MAX_INDIVISIBLE_VALUES} JSON values outside of its lists, and as many in one item of a list`,
    )
  lease.add('values', values)
  const body = await parsed(withoutItems(text, longLists), parse)
  if (!isObject(body)) throw notAnObject()
  for (const list of longLists) await addItems(body, text, list, parse)
  // After parsing a large body, yield to the event loop before the route handler runs.
  if (text.length > TINY_BYTES) await ownLoopTurn()
  return body
}

/**
 * Guards the parsing of JSON that is embedded in a string field of a request. Throws BodyTooLarge if `text` has so many
 * values that parsing it would block the event loop.
 */
export async function checkEmbeddedJson(what: string, text: string | Buffer): Promise<void> {
  if (text.length <= MAX_INDIVISIBLE_VALUES) return
  await ownLoopTurn()
  if ((await JsonOutline.of(Buffer.from(text))).values > MAX_INDIVISIBLE_VALUES)
    throw new BodyTooLarge(`${what} has at most ${MAX_INDIVISIBLE_VALUES} JSON values`)
}

/**
 * Reads a request body. If the body exceeds `maxBytes` or the shared memory budget, the promise rejects. The remaining
 * bytes are still read and dropped, so that a client that is still sending receives the error reply.
 */
function readBytes(incoming: IncomingMessage, maxBytes: number, lease: BodyLease): Promise<Buffer[]> {
  return new Promise((resolve, reject) => {
    const announcedBytes = Number(incoming.headers['content-length'] ?? 0)
    let chunks: Buffer[] | undefined = []
    let bytes = 0
    // Count the bytes against the memory budget only as they arrive. Reserving the whole Content-Length in advance
    // would let a client use up the budget without sending a body.
    incoming.on('data', (chunk: Buffer) => {
      if (chunks === undefined) return
      bytes += chunk.length
      try {
        if (Math.max(bytes, announcedBytes) > maxBytes)
          throw new BodyTooLarge(`a request has at most ${maxBytes} bytes`)
        lease.add('bytes', chunk.length)
        chunks.push(chunk)
      } catch (error) {
        chunks = undefined
        reject(error)
      }
    })
    incoming.on('end', () => resolve(chunks?.splice(0) ?? []))
    const left = () => reject(new HttpError(400, 'the connection was closed before the end of the request'))
    if (incoming.destroyed) left()
    else incoming.on('error', left)
  })
}

/**
 * Joins the chunks into one buffer. If the data begins with a UTF-16 byte-order mark, as files sent by PowerShell do,
 * it is converted to UTF-8.
 */
async function asUtf8(chunks: Buffer[]): Promise<Buffer> {
  if (chunks.length > 1 || (chunks[0]?.length ?? 0) > TINY_BYTES) await ownLoopTurn()
  const bytes = Buffer.concat(chunks.splice(0))
  return markedEncoding(bytes)?.startsWith('utf-16') ? Buffer.from(orRefuse(() => decodeTextFile(bytes))) : bytes
}

/** Returns the JSON text with each of the given arrays replaced by `[]`. */
function withoutItems(text: Buffer, lists: readonly LongList[]): Buffer {
  if (lists.length === 0) return text
  const starts = [0, ...lists.map(({ cuts }) => cuts.at(-1)!)]
  return Buffer.concat(starts.map((start, index) => text.subarray(start, (lists[index]?.cuts[0] ?? text.length) + 1)))
}

async function addItems(
  body: Record<string, unknown>,
  text: Buffer,
  { name, cuts }: LongList,
  parse: Parse,
): Promise<void> {
  const field: string = JSON.parse(text.toString('utf8', ...name))
  const list = body[field]
  if (!Array.isArray(list) || list.length > 0) throw notAnObject('a field occurs twice')
  for (let index = 1; index < cuts.length; index++) {
    const start = cuts[index - 1]!
    const piece = Buffer.concat([Buffer.from('['), text.subarray(start + 1, cuts[index]), Buffer.from(']')])
    const items = (await parsed(piece, parse, ` (in the items after byte ${start})`)) as unknown[]
    if (items.length === 0) throw notAnObject(`a list lacks an item after byte ${start}`)
    for (const item of items) list.push(item)
  }
}

/**
 * Decodes the bytes to text and parses the text as JSON. Each step can take 100 ms for a very long string, so this
 * function yields to the event loop in between.
 */
async function parsed(bytes: Buffer, parse: Parse, where = ''): Promise<unknown> {
  const isTiny = bytes.length <= TINY_BYTES
  if (!isTiny) await ownLoopTurn()
  const text = orRefuse(() => decodeTextFile(bytes))
  if (!isTiny) await ownLoopTurn()
  return orRefuse(() => parse(text), where)
}

function orRefuse<T>(read: () => T, where = ''): T {
  try {
    return read()
  } catch (error) {
    throw notAnObject((error as Error).message + where)
  }
}
