import { areInMemory, bytesOf, type Chunk, isFileRange } from '../base/chunks.ts'
import type { Socket } from '../base/network.ts'
import { pushed } from '../base/short-lists.ts'
import { giveBack } from '../base/slabs.ts'
import { SIZE_BYTES } from './frames.ts'

/** If a frame is at most this large, its chunks are copied into one buffer, which is cheaper than a vectored write. */
const SMALL_FRAME_BYTES = 2048
/** If the queued frames have at most this many bytes in total, they are copied into one buffer before the write. */
const SMALL_FLUSH_BYTES = 32768

/** Gathers frames and sends them to a socket in one write. */
export class Outbox {
  readonly #socket: Socket
  #chunks: Chunk[] = []
  /**
   * The unfinished socket writes that send bytes straight from files. If the socket closes in the middle of a write,
   * `clear` uses this set to release the files.
   */
  readonly #writesWithFiles = new Set<Chunk[]>()
  /** Bytes not passed to the socket yet. */
  pendingBytes = 0
  /** The bytes of all frames so far. */
  addedBytes = 0
  /** The memory of large writes that the operating system has not taken whole. */
  heldBytes = 0
  readonly #onTaken: (() => void) | undefined

  /** `onTaken` is called when `heldBytes` has fallen. */
  constructor(socket: Socket, onTaken?: () => void) {
    this.#socket = socket
    this.#onTaken = onTaken
  }

  /** The number of unsent bytes, both in this outbox and in the socket's buffer. */
  get bytes(): number {
    return this.pendingBytes + this.#socket.queuedBytes
  }

  /** Queues one frame, with its size in front. */
  add(chunks: readonly Chunk[]): void {
    const bytes = bytesOf(chunks)
    this.pendingBytes += SIZE_BYTES + bytes
    this.addedBytes += SIZE_BYTES + bytes
    if (bytes <= SMALL_FRAME_BYTES && areInMemory(chunks)) {
      const frame = Buffer.allocUnsafe(SIZE_BYTES + bytes)
      copyAll(chunks, frame, frame.writeInt32BE(bytes, 0))
      giveBack(chunks)
      this.#chunks = pushed(this.#chunks, frame)
    } else {
      const size = Buffer.allocUnsafe(SIZE_BYTES)
      size.writeInt32BE(bytes, 0)
      this.#chunks.push(size)
      // push(...chunks) would fail: a long response has more chunks than a call can have arguments.
      for (const chunk of chunks) this.#chunks.push(chunk)
    }
  }

  /** Passes all frames to the socket; returns false if there are none. */
  flush(): boolean {
    if (this.pendingBytes === 0) return false
    const chunks = this.#chunks
    const bytes = this.pendingBytes
    this.#chunks = []
    this.pendingBytes = 0
    if (!areInMemory(chunks)) {
      this.#writesWithFiles.add(chunks)
      this.#write(chunks, bytes - bytesOf(chunks.filter(isFileRange)))
    } else if (chunks.length > 1 && bytes <= SMALL_FLUSH_BYTES) {
      const all = Buffer.allocUnsafe(bytes)
      copyAll(chunks, all, 0)
      giveBack(chunks)
      this.#socket.write([all])
    } else {
      this.#write(chunks, bytes > SMALL_FLUSH_BYTES ? bytes : 0)
    }
    return true
  }

  #write(chunks: Chunk[], heldBytes: number): void {
    this.heldBytes += heldBytes
    this.#socket.write(chunks, () => {
      this.#writesWithFiles.delete(chunks)
      giveBack(chunks)
      this.heldBytes -= heldBytes
      if (heldBytes > 0) this.#onTaken?.()
    })
  }

  /** Releases the buffers and files of all unsent responses. Call this method only after the socket has closed. */
  clear(): void {
    // An unfinished socket write can consist of both buffers and references to open files. Release the files, but do
    // not return the buffers to the pool: the operating system may still be reading the buffers.
    for (const chunks of this.#writesWithFiles) giveBack(chunks.filter(isFileRange))
    this.#writesWithFiles.clear()
    giveBack(this.#chunks)
    this.#chunks = []
    this.pendingBytes = 0
  }
}

function copyAll(chunks: readonly Uint8Array[], target: Buffer, at: number): void {
  let position = at
  for (const chunk of chunks) {
    target.set(chunk, position)
    position += chunk.length
  }
}
