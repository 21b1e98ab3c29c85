import { writeOut } from './standard-output.ts'

const FULL_BYTES = 64 * 1024
/** UTF-8 needs at most this many bytes for one unit of a string. */
const BYTES_PER_UNIT = 3
const SHORT_UNITS = 24

/** Gathers small pieces of standard output, so that they need neither a Buffer nor a system call each. */
export class OutputBuffer {
  #bytes = Buffer.alloc(0)
  #length = 0

  get isFull(): boolean {
    return this.#length >= FULL_BYTES
  }

  add(part: Buffer | string): void {
    if (typeof part === 'string') {
      this.#reserve(part.length < FULL_BYTES ? BYTES_PER_UNIT * part.length : Buffer.byteLength(part))
      if (!this.#addAscii(part)) this.#length += this.#bytes.write(part, this.#length)
      return
    }
    this.#reserve(part.length)
    if (part.length === 1) this.#bytes[this.#length] = part[0]!
    else this.#bytes.set(part, this.#length)
    this.#length += part.length
  }

  /** A call into Node costs more than a loop over a short text, such as an offset. */
  #addAscii(text: string): boolean {
    if (text.length > SHORT_UNITS) return false
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at)
      if (unit > 0x7f) return false
      this.#bytes[this.#length + at] = unit
    }
    this.#length += text.length
    return true
  }

  flush(): Promise<void> {
    const taken = this.#bytes.subarray(0, this.#length)
    this.#bytes = this.#bytes.subarray(this.#length)
    this.#length = 0
    return taken.length > 0 ? writeOut(taken) : Promise.resolve()
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes <= this.#bytes.length) return
    const larger = Buffer.allocUnsafe(this.#length + bytes + 2 * FULL_BYTES)
    this.#bytes.copy(larger, 0, 0, this.#length)
    this.#bytes = larger
  }
}
