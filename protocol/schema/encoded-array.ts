import type { Writer } from '../wire/writer.ts'

/**
 * An array of a message whose elements are encoded already (`Message.encodeElements`), so that a long response need not
 * be in memory as objects. For other code it is an empty array.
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
