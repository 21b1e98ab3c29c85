import type { Writer } from '../wire/writer.ts'

/**
 * An array field whose elements are already encoded. This class lets the broker build a long response without keeping
 * an object in memory for each element. The encoder writes only `chunks`. All other code sees only the array's own
 * elements, which may be left out.
 */
export class EncodedArray<Element = never> extends Array<Element> {
  /** What `map` and `filter` return has no chunks. */
  static override get [Symbol.species](): ArrayConstructor {
    return Array
  }

  count = 0
  readonly chunks: Buffer[] = []

  writeTo(writer: Writer, flexible: boolean): void {
    if (flexible) writer.compactArrayLength(this.count)
    else writer.arrayLength(this.count)
    for (const chunk of this.chunks) writer.raw(chunk)
  }
}
