import { CommandError } from '../common/command-error.ts'

const LF = 0x0a
const CR = 0x0d
/** The longest line or file allowed. It equals the default of socket.request.max.bytes, which limits a whole request. */
export const MAX_RECORD_BYTES: number = 100 * 1024 * 1024
/**
 * How much input is examined to detect the line ending. If these bytes contain a CR but no LF, the line ending is CR.
 */
const FIRST_LINE_BYTES = 16 * 1024 * 1024
/** The number of bytes at the start of the input that are examined to detect its encoding. */
const SAMPLE_BYTES = 4096

type Chunks = AsyncIterable<Buffer>

/**
 * Splits standard input into lines, without their line ends (LF or CRLF; CR if the input has no LF). A byte-order mark
 * is stripped, and UTF-16 is converted to UTF-8. Other bytes pass through unchanged.
 * @throws CommandError for an overlong line, for UTF-32, and for UTF-16 that is invalid or has no byte-order mark
 */
export async function* linesOf(stream: Chunks): AsyncGenerator<Buffer[], void, void> {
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
  for await (const chunk of withoutMark(stream)) {
    held.push(chunk)
    heldBytes += chunk.length
    if (chunk.includes(lineEnd ?? LF) || (lineEnd === undefined && heldBytes > FIRST_LINE_BYTES)) yield take()
    if (heldBytes > MAX_RECORD_BYTES) throw unreadable('a line is longer than 100 MiB, which no broker accepts')
  }
  const lines = take()
  yield heldBytes > 0 ? [...lines, ...held] : lines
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

async function* withoutMark(stream: Chunks): Chunks {
  let decode: Decode | undefined
  let start: Buffer = Buffer.alloc(0)
  for await (const chunk of stream) {
    if (decode !== undefined) {
      yield decode(chunk)
      continue
    }
    start = Buffer.concat([start, chunk])
    // Collect four bytes before detecting the encoding, since a byte-order mark can be that long. If a newline arrives
    // sooner, go ahead, so that a short first line is not delayed.
    if (start.length < 4 && !start.includes(LF)) continue
    decode = decoderOf(start)
    yield decode(start)
  }
  yield decode === undefined ? decoderOf(start)(start, true) : decode(Buffer.alloc(0), true)
}

function decoderOf(start: Buffer): Decode {
  const mark = start.toString('hex', 0, 4)
  if (mark === 'fffe0000' || mark === '0000feff') throw unreadable('it is UTF-32 text; save it as UTF-8')
  if (mark.startsWith('fffe')) return utf16Decoder('utf-16le')
  if (mark.startsWith('feff')) return utf16Decoder('utf-16be')
  if (isUnmarkedUtf16(start.subarray(0, SAMPLE_BYTES)))
    throw unreadable('it is UTF-16 text without a byte-order mark; save it as UTF-8')
  const markBytes = mark.startsWith('efbbbf') ? 3 : 0
  return (chunk) => (chunk === start ? chunk.subarray(markBytes) : chunk)
}

function utf16Decoder(encoding: string): Decode {
  const decoder = new TextDecoder(encoding, { fatal: true })
  return (chunk, isLast) => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: !isLast }))
    } catch {
      throw unreadable('its byte-order mark says UTF-16, but it is not valid UTF-16; save it as UTF-8')
    }
  }
}

/**
 * Returns whether the sample looks like UTF-16 without a byte-order mark. When decoded as UTF-16, the sample must
 * contain a line break and consist mostly of ASCII characters.
 */
function isUnmarkedUtf16(sample: Buffer): boolean {
  const units = Buffer.from(sample.subarray(0, sample.length & ~1))
  return [units.toString('utf16le'), units.swap16().toString('utf16le')].some(
    (text) => /[\r\n]/.test(text) && /\w/.test(text) && text.replace(/[^\t\r\n -~]/g, '').length > text.length / 2,
  )
}
