/**
 * Shortens a message without changing its CRC-32C, with nothing but XOR on vectors of 16 bytes. The native package is
 * limited to 6 GB/s, a fifth of the CPU time for large Produce requests; this reaches about 10.
 *
 * x^209 + x^144 + x^54 + x^39 + x^14 + 1 is a multiple of the CRC's polynomial, and so is its 32nd power, which has the
 * same terms with x^32 in place of x. So the first four bytes of a message can be removed if they are added to five
 * later places. Repeated along the message, that leaves only its end.
 */

/** The members used here. Node's types do not declare this global. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object) => { exports: { memory: { buffer: ArrayBuffer }; fold: FoldVectors } }
}

/** Adds to each byte from `data` up to `end` the bytes at all DISTANCES before its counterpart from `removed` on. */
type FoldVectors = (data: number, end: number, removed: number) => void

/** In bytes, from a removed byte to the places that it is added to. */
const DISTANCES = [144, 54, 39, 14, 0].map((exponent) => 4 * (209 - exponent))
const REACH = Math.max(...DISTANCES)
const VECTOR_BYTES = 16
/** Bytes that are folded at a time; they fit into the first cache of the processor. */
const WINDOW_BYTES = 16 * 1024

/** Layout of the memory: the last REACH removed bytes, the window, room for zeros, and the end of the message. */
const WINDOW = 1024
const END = 2 * WINDOW + WINDOW_BYTES

export class Crc32cFolder {
  readonly #memory: Buffer
  readonly #fold: FoldVectors

  /** @throws if Node runs without WebAssembly or its vector instructions, or cannot reserve the address space */
  constructor() {
    const { memory, fold } = new WebAssembly.Instance(new WebAssembly.Module(moduleBytes())).exports
    this.#memory = Buffer.from(memory.buffer)
    this.#fold = fold
  }

  /**
   * Returns less than 1 KiB whose checksum, continued from 0xffffffff, is that of `bytes`, continued from `sofar`. They
   * are valid until the next call. `bytes` must have at least 1 KiB.
   */
  fold(bytes: Uint8Array, sofar: number): Uint8Array {
    const memory = this.#memory
    const removable = bytes.length - REACH - ((bytes.length - REACH) % VECTOR_BYTES)
    memory.fill(0, WINDOW - REACH, WINDOW)
    for (let at = 0; at < removable; at += WINDOW_BYTES) {
      const length = Math.min(WINDOW_BYTES, removable - at)
      memory.set(bytes.subarray(at, at + length), WINDOW)
      // A CRC adds its state to the next four bytes, and the state is the complement of the checksum.
      if (at === 0) memory.writeInt32LE(memory.readInt32LE(WINDOW) ^ ~sofar, WINDOW)
      this.#fold(WINDOW, WINDOW + length, WINDOW)
      memory.copyWithin(WINDOW - REACH, WINDOW + length - REACH, WINDOW + length)
    }
    // The end stays, so it adds nothing to itself.
    memory.fill(0, WINDOW, 2 * WINDOW)
    const end = END + bytes.length - removable
    memory.set(bytes.subarray(removable), END)
    this.#fold(END, end, WINDOW)
    return memory.subarray(END, end)
  }
}

/** Returns a module in WebAssembly's binary format, with one page of memory and the function FoldVectors. */
function moduleBytes(): Uint8Array {
  // Two bytes of LEB128 hold all numbers here, signed or not.
  const number = (value: number) => [0x80 | (value & 0x7f), (value >> 7) & 0x7f]
  const sized = (...bytes: number[]) => [...number(bytes.length), ...bytes]
  const name = (text: string) => sized(...Buffer.from(text))
  const [data, end, removed] = [0, 1, 2]
  const get = (local: number) => [0x20, local]
  const add = (local: number, value: number) => [...get(local), 0x41, ...number(value), 0x6a, 0x21, local]
  const load = (local: number, offset: number) => [...get(local), 0xfd, 0x00, 0, ...number(offset)]
  const [xor, store] = [
    [0xfd, 0x51],
    [0xfd, 0x0b, 0, 0],
  ]
  const [loop, isBelow, repeatIf, close] = [[0x03, 0x40], [0x49], [0x0d, 0], [0x0b]]
  const body = [
    // Offsets of loads cannot be negative.
    add(removed, -REACH),
    loop,
    get(data),
    load(data, 0),
    ...DISTANCES.flatMap((distance) => [load(removed, REACH - distance), xor]),
    store,
    add(data, VECTOR_BYTES),
    add(removed, VECTOR_BYTES),
    [get(data), get(end), isBelow, repeatIf].flat(),
    close,
    close,
  ]
  const i32 = 0x7f
  const sections = {
    types: [1, ...sized(1, 0x60, 3, i32, i32, i32, 0)],
    functions: [3, ...sized(1, 0)],
    memories: [5, ...sized(1, 1, 1, 1)],
    exports: [7, ...sized(2, ...name('memory'), 2, 0, ...name('fold'), 0, 0)],
    code: [10, ...sized(1, ...sized(0, ...body.flat()))],
  }
  return Uint8Array.from([...Buffer.from('\0asm'), 1, 0, 0, 0, ...Object.values(sections).flat()])
}
