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
  for (let bytes = 0; !isPaged || bytes <= STREAM_ABOVE_BYTES; ) {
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

const mayBeLong = (value: unknown): boolean =>
  Array.isArray(value) || value instanceof JsonText || (typeof value === 'string' && value.length > STEP_LENGTH)

function* piecesOf(json: unknown): Generator<string> {
  if (json instanceof JsonText) yield json.text
  else if (typeof json === 'string' && mayBeLong(json)) yield* stringPieces(json)
  else if (Array.isArray(json)) yield* listPieces(json)
  else if (typeof json === 'object' && json !== null && Object.values(json).some(mayBeLong)) yield* objectPieces(json)
  else yield JSON.stringify(json) ?? 'null'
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
  for (const [index, item] of items.entries()) {
    if (firstIndex + index > 0) yield ','
    yield* piecesOf(item)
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
