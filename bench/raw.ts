import { openSync, writeSync, writevSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'

/**
 * This program is a server that does not parse requests, as a baseline for what Node can do on this machine. It answers
 * every request with `answerBytes` bytes from memory. The first argument chooses one of three modes:
 * - The mode `sink` is the baseline for Produce. It also appends the requests to several files in turn.
 * - The mode `pump` is the baseline for Fetch. It is used with large responses.
 * - The mode `echo` is the baseline for the latency of Produce. It is used with small responses.
 */
const SIZE_BYTES = 4
const [kind, json] = process.argv.slice(2)
const options = JSON.parse(json!) as { dir?: string; files?: number; writeBytes?: number; answerBytes: number }

// The buffer is filled with ones so that the baseline is not unrealistically fast. Linux maps all untouched pages to a
// single page of zeros, and copying from that page is faster than copying real data.
const answer = Buffer.alloc(SIZE_BYTES + options.answerBytes, 1)
answer.writeInt32BE(options.answerBytes, 0)

const files =
  kind === 'sink'
    ? Array.from({ length: options.files! }, (_, index) => openSync(join(options.dir!, `raw-${index}`), 'a'))
    : []
let nextFile = 0

/** Appends the chunks without copying them, in vectored writes of at most `options.writeBytes` bytes each. */
function append(chunks: readonly Buffer[], bytes: number): void {
  if (options.writeBytes! >= bytes) {
    writeAll(files[nextFile++ % files.length]!, chunks, bytes)
    return
  }
  let list: Buffer[] = []
  let size = 0
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + options.writeBytes! - size)
      list.push(piece)
      size += piece.length
      at += piece.length
      if (size === options.writeBytes) {
        writeAll(files[nextFile++ % files.length]!, list, size)
        list = []
        size = 0
      }
    }
  }
  if (size > 0) writeAll(files[nextFile++ % files.length]!, list, size)
}

function writeAll(file: number, chunks: readonly Buffer[], bytes: number): void {
  const written = writevSync(file, chunks)
  if (written === bytes) return
  const rest = Buffer.concat(chunks).subarray(written)
  for (let at = 0; at < rest.length;) at += writeSync(file, rest, at)
}

createServer((socket) => {
  socket.setNoDelay(true)
  socket.on('error', () => socket.destroy())
  let chunks: Buffer[] = []
  let buffered = 0
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    buffered += chunk.length
    for (;;) {
      if (buffered < SIZE_BYTES) return
      if (chunks[0]!.length < SIZE_BYTES) chunks = [Buffer.concat(chunks)]
      const end = SIZE_BYTES + chunks[0]!.readInt32BE(0)
      if (buffered < end) return
      const over = buffered - end
      const last = chunks.at(-1)!
      const rest = over > 0 ? last.subarray(last.length - over) : null
      if (rest) chunks[chunks.length - 1] = last.subarray(0, last.length - over)
      if (kind === 'sink') append(chunks, end)
      chunks = rest ? [rest] : []
      buffered = over
      socket.write(answer)
    }
  })
}).listen(0, '127.0.0.1', function (this: import('node:net').Server) {
  process.send!((this.address() as import('node:net').AddressInfo).port)
})
