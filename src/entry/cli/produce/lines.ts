import type { Readable } from 'node:stream'
import { markedEncoding, textDecoder } from '../../../base/text-file.ts'
import { CommandError } from '../common/command-error.ts'
import { warn } from '../common/progress.ts'

const LF = 0x0a
const CR = 0x0d
/** The longest line or file allowed. It equals the default of socket.request.max.bytes, which limits a whole request. */
export const MAX_RECORD_BYTES: number = 100 * 1024 * 1024
/**
 * How much input is examined to detect the line ending. If these bytes contain a CR but no LF, the line ending is CR.
 */
const FIRST_LINE_BYTES = 16 * 1024 * 1024

/** The reason with which a signal stops the reading. */
export const INTERRUPTED = 'interrupted'

type Chunks = AsyncIterable<Buffer>

/**
 * Splits standard input into lines, without their line ends (LF or CRLF; CR if the input has no LF). A byte-order mark
 * is stripped, and UTF-16 is converted to UTF-8. Other bytes pass through unchanged.
 * @param stop ends the reading after the whole lines that have been taken from the operating system
 * @throws CommandError for an overlong line, and for invalid UTF-16
 */
export async function* linesOf(stream: Readable, stop: AbortSignal): AsyncGenerator<Buffer[], void, void> {
  let lineEnd: number | undefined
  let held: Buffer[] = []
  let heldBytes = 0
  const take = (): Buffer[] => {
    const data = Buffer.concat(held)
    lineEnd ??= data.includes(LF) || !data.includes(CR) ? LF : CR
    const { lines, rest } = split(data, lineEnd)
    held = [rest]
    heldBytes = rest.length
    return lines
  }
  for await (const chunk of withoutMark(chunksUntil(stream, stop), stop)) {
    held.push(chunk)
    heldBytes += chunk.length
    if (chunk.includes(lineEnd ?? LF) || (lineEnd === undefined && heldBytes > FIRST_LINE_BYTES)) yield take()
    if (heldBytes > MAX_RECORD_BYTES) throw unreadable('a line is longer than 100 MiB, which no broker accepts')
  }
  const lines = take()
  if (stop.aborted && heldBytes > 0 && stop.reason === INTERRUPTED)
    warn('the last line is left out, since its end had not been read.')
  yield heldBytes > 0 && !stop.aborted ? [...lines, ...held] : lines
}

async function* chunksUntil(stream: Readable, stop: AbortSignal): Chunks {
  const rest: Buffer[] = []
  const end = () => {
    while (stream.readableLength > 0) rest.push(stream.read())
    stream.destroy()
  }
  stop.addEventListener('abort', end)
  try {
    if (!stop.aborted) yield* stream
  } catch (error) {
    if (!stop.aborted) throw error
  } finally {
    stop.removeEventListener('abort', end)
  }
  yield* rest
}

function split(data: Buffer, lineEnd: number): { lines: Buffer[]; rest: Buffer } {
  const lines: Buffer[] = []
  let start = 0
  for (let end = data.indexOf(lineEnd); end >= 0; end = data.indexOf(lineEnd, start)) {
    lines.push(data.subarray(start, end > start && data[end - 1] === CR ? end - 1 : end))
    start = end + 1
  }
  return { lines, rest: data.subarray(start) }
}

const unreadable = (reason: string) => new CommandError(`Standard input cannot be read: ${reason}.`)

type Decode = (chunk: Buffer, isLast?: boolean) => Buffer

async function* withoutMark(stream: Chunks, stop: AbortSignal): Chunks {
  let decode: Decode | undefined
  let start: Buffer = Buffer.alloc(0)
  for await (const chunk of stream) {
    if (decode !== undefined) {
      yield decode(chunk)
      continue
    }
    start = Buffer.concat([start, chunk])
    // Collect three bytes before detecting the encoding, since a byte-order mark can be that long. If a newline arrives
    // sooner, go ahead, so that a short first line is not delayed.
    if (start.length < 3 && !start.includes(LF)) continue
    decode = decoderOf(start)
    yield decode(start)
  }
  const isLast = !stop.aborted
  yield decode === undefined ? decoderOf(start)(start, isLast) : decode(Buffer.alloc(0), isLast)
}

function decoderOf(start: Buffer): Decode {
  const encoding = markedEncoding(start)
  if (encoding === undefined) return (chunk) => chunk
  if (encoding === 'utf-8') return (chunk) => (chunk === start ? chunk.subarray(3) : chunk)
  const decode = textDecoder(encoding)
  return (chunk, isLast = false) => {
    try {
      return Buffer.from(decode(chunk, isLast))
    } catch (error) {
      throw unreadable((error as Error).message)
    }
  }
}
