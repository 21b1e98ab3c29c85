import type net from 'node:net'
import type { FileRange } from '../chunks.ts'
import { DiskError } from '../disk.ts'

/** The number of bytes that are read into memory at a time. */
const COPIED_BYTES = 16 * 1024
const NOTHING = Buffer.alloc(0)

/**
 * Sends a range of a file after the bytes that the socket has queued. Nothing else may be written until the promise
 * resolves. If the file cannot be read, the socket is destroyed, because the size of the response has been sent.
 *
 * @param onSent is called with the number of bytes each time the operating system has accepted some
 */
export async function sendRange(socket: net.Socket, range: FileRange, onSent: (bytes: number) => void): Promise<void> {
  const end = range.position + range.length
  let { position } = range
  const advance = (bytes: number) => {
    position += bytes
    onSent(bytes)
  }
  if (socket.writableLength > 0) await write(socket, NOTHING)
  try {
    // The range is released when the socket closes, so each use of its file follows a check of the socket.
    while (position < end && !socket.destroyed) {
      const piece = await read(range, position, Math.min(COPIED_BYTES, end - position))
      advance(piece.length)
      await write(socket, piece)
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    range.onUnreadable()
    socket.destroy(error)
  }
}

async function read({ file }: FileRange, position: number, length: number): Promise<Buffer> {
  const piece = Buffer.allocUnsafe(length)
  if ((await file.readAsync(position, piece)) === length) return piece
  throw new DiskError('EDAMAGED', `${file.path} ends before position ${position + length}`)
}

/** Resolves when the operating system has accepted the bytes, or when the socket has been destroyed. */
const write = (socket: net.Socket, bytes: Buffer): Promise<void> =>
  new Promise((resolve) => {
    socket.write(bytes, (error) => {
      if (error) socket.destroy(error)
      resolve()
    })
  })
