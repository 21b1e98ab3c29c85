import type net from 'node:net'
import type { FileRange } from '../chunks.ts'
import { DiskError } from '../disk.ts'
import { SystemFile } from './disk.ts'
import { sendfile } from './sendfile.ts'
import { afterRead } from './steps.ts'

/** The number of bytes that are read into memory and written through Node's stream when sendfile has stopped early. */
const COPIED_BYTES = 16 * 1024
const NOTHING = Buffer.alloc(0)

/**
 * Sends a range of a file after the bytes that the socket has queued. Nothing else may be written until the promise
 * resolves. If the file cannot be read, the socket is destroyed, because the size of the response has been sent.
 *
 * @param fd the descriptor of a plain TCP socket. Without it all bytes are copied.
 * @param onSent is called with the number of bytes each time some have left the range
 */
export async function sendRange(
  socket: net.Socket,
  fd: number | undefined,
  range: FileRange,
  onSent: (bytes: number) => void,
): Promise<void> {
  const end = range.position + range.length
  let { position } = range
  const advance = (bytes: number) => {
    position += bytes
    onSent(bytes)
  }
  // The range is released when the socket closes, so this check precedes each use of a descriptor.
  const hasMore = () => position < end && !socket.destroyed
  if (socket.writableLength > 0) await write(socket, NOTHING)
  try {
    while (hasMore()) {
      advance(await sendDirectly(fd, range, position, end - position))
      if (!hasMore()) break
      // The socket is full, or something has failed. A read reports the error of a file, and a write through the stream
      // reports the error of a socket or waits until the socket has room.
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

async function sendDirectly(fd: number | undefined, { file }: FileRange, position: number, length: number) {
  const { underlying } = file
  if (fd === undefined || !(underlying instanceof SystemFile)) return 0
  const sent = await underlying.whileOpen((fileFd) => sendfile(fd, fileFd, position, length))
  await new Promise<void>((resolve) => afterRead(sent, resolve))
  return sent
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
