import type { Writer } from '../wire/writer.ts'

/**
 * Takes the place of an array in a message, and holds the array's elements as already encoded bytes. With this class,
 * the broker can build a long response without keeping every element in memory as an object. Only the encoder sees the
 * bytes, and all other code sees an empty array.
 */
export class EncodedArray extends Array<never> {
  count = 0
  readonly chunks: Buffer[] = []

  writeTo(writer: Writer, flexible: boolean): void {
    if (flexible) writer.compactArrayLength(this.count)
    else writer.arrayLength(this.count)
    for (const chunk of this.chunks) writer.raw(chunk)
  }
}
