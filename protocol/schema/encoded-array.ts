import type { Writer } from '../wire/writer.ts'

/**
 * An array field whose elements are already encoded. This class lets the broker build a long response without keeping
 * an object in memory for each element. To all code except the encoder, an instance looks like an empty array.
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
