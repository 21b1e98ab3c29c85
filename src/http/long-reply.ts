import { JsonText } from '../base/json/value.ts'
import { ownLoopTurn } from '../base/system/loop-turns.ts'
import type { Reply } from './routes.ts'

/** A long reply is serialized in pieces of this many characters. The event loop can run between pieces. */
const STEP_LENGTH = 64 * 1024
/**
 * A paged list is streamed once its JSON exceeds this size. Up to this size, a failure still gets an error status and
 * a message. A later failure closes the connection.
 */
const STREAM_ABOVE_BYTES = 1024 * 1024

/** A JSON list whose items are produced only as fast as the client reads them. */
export class PagedList {
  readonly pages: () => AsyncIterable<readonly unknown[]>
  /** Makes the list the last field of an object, whose other fields are those of `head`. */
  readonly within: { readonly head: object; readonly field: string } | undefined

  constructor(pages: PagedList['pages'], within?: PagedList['within']) {
    this.pages = pages
    this.within = within
  }
}

/**
 * Returns the same JSON as `jsonReply`, but yields to the event loop while it serializes long arrays and strings, and
 * keeps the output outside the JavaScript heap.
 */
export async function longJsonReply(json: unknown): Promise<Reply> {
  const reply = { status: 200, type: 'application/json' }
  const isPaged = json instanceof PagedList
  const chunks = chunksOf(isPaged ? pagedPieces(json) : [piecesOf(json)])
  const head: Buffer[] = []
  for (let bytes = 0; !isPaged || bytes <= STREAM_ABOVE_BYTES;) {
    const { done, value: chunk } = await chunks.next()
    if (done) return { ...reply, body: Buffer.concat(head) }
    head.push(chunk)
    bytes += chunk.length
  }
  async function* stream() {
    yield* head.splice(0)
    yield* chunks
  }
  return { ...reply, body: stream() }
}

type Pieces = Iterable<string>

async function* chunksOf(parts: AsyncIterable<Pieces> | Pieces[]): AsyncGenerator<Buffer, void, void> {
  let text = ''
  for await (const pieces of parts) {
    for (const piece of pieces) {
      text += piece
      if (text.length < STEP_LENGTH) continue
      yield Buffer.from(text)
      text = ''
      await ownLoopTurn()
    }
  }
  yield Buffer.from(`${text}\n`)
}

async function* pagedPieces({ pages, within }: PagedList): AsyncGenerator<Pieces> {
  let count = 0
  yield [within ? JSON.stringify({ ...within.head, [within.field]: [] }).slice(0, -2) : '[']
  for await (const page of pages()) {
    yield itemPieces(page, count)
    count += page.length
  }
  yield [within ? ']}' : ']']
}

/** Returns about the length of the JSON, or more than STEP_LENGTH if JSON.stringify must not write it in one step. */
function lengthOf(json: unknown): number {
  if (typeof json === 'string') return json.length + 8
  if (typeof json !== 'object' || json === null || 'toJSON' in json) return 8
  if (json instanceof JsonText) return Number.POSITIVE_INFINITY
  let length = 8
  for (const item of Array.isArray(json) ? json : Object.values(json)) {
    length += lengthOf(item)
    if (length > STEP_LENGTH) break
  }
  return length
}

function piecesOf(json: unknown): Pieces {
  if (json instanceof JsonText) return [json.text]
  if (lengthOf(json) <= STEP_LENGTH) return [JSON.stringify(json) ?? 'null']
  if (typeof json === 'string') return stringPieces(json)
  return Array.isArray(json) ? listPieces(json) : objectPieces(json as object)
}

/**
 * Yields the JSON text of a long string in pieces. A piece may safely end in the middle of a surrogate pair: each half
 * is then written as a Unicode escape sequence, and a JSON parser joins the two halves again.
 */
function* stringPieces(text: string): Generator<string> {
  yield '"'
  for (let at = 0; at < text.length; at += STEP_LENGTH)
    yield JSON.stringify(text.slice(at, at + STEP_LENGTH)).slice(1, -1)
  yield '"'
}

function* listPieces(items: readonly unknown[]): Generator<string> {
  yield '['
  yield* itemPieces(items, 0)
  yield ']'
}

function* itemPieces(items: readonly unknown[], firstIndex: number): Generator<string> {
  for (let start = 0; start < items.length;) {
    if (firstIndex + start > 0) yield ','
    let end = start + 1
    for (let length = lengthOf(items[start]); end < items.length; end++) {
      length += lengthOf(items[end])
      if (length > STEP_LENGTH) break
    }
    if (end === start + 1) yield* piecesOf(items[start])
    else yield JSON.stringify(items.slice(start, end)).slice(1, -1)
    start = end
  }
}

function* objectPieces(object: object): Generator<string> {
  const fields = Object.entries(object).filter(([, value]) => value !== undefined)
  for (const [index, [name, value]] of fields.entries()) {
    yield `${index === 0 ? '{' : ','}${JSON.stringify(name)}:`
    yield* piecesOf(value)
  }
  yield '}'
}
