import { ownLoopTurn } from '../base/system/loop-turns.ts'
import type { Reply } from './routes.ts'

/** A long reply is serialized in pieces of this many characters. The event loop can run between pieces. */
const STEP_LENGTH = 64 * 1024

/**
 * Returns the same JSON as `jsonReply`, but yields to the event loop while it serializes long arrays and strings, and
 * keeps the output outside the JavaScript heap.
 */
export async function longJsonReply(json: unknown): Promise<Reply> {
  const chunks: Buffer[] = []
  let text = ''
  for (const piece of piecesOf(json)) {
    text += piece
    if (text.length < STEP_LENGTH) continue
    chunks.push(Buffer.from(text))
    text = ''
    await ownLoopTurn()
  }
  return { status: 200, type: 'application/json', body: Buffer.concat([...chunks, Buffer.from(`${text}\n`)]) }
}

const mayBeLong = (value: unknown): boolean =>
  Array.isArray(value) || (typeof value === 'string' && value.length > STEP_LENGTH)

function* piecesOf(json: unknown): Generator<string> {
  if (typeof json === 'string' && mayBeLong(json)) yield* stringPieces(json)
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
  for (const [index, item] of items.entries()) {
    if (index > 0) yield ','
    yield* piecesOf(item)
  }
  yield ']'
}

function* objectPieces(object: object): Generator<string> {
  const fields = Object.entries(object).filter(([, value]) => value !== undefined)
  for (const [index, [name, value]] of fields.entries()) {
    yield `${index === 0 ? '{' : ','}${JSON.stringify(name)}:`
    yield* piecesOf(value)
  }
  yield '}'
}
