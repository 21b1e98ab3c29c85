// These types are published with the package, so this file must not import the broker's implementation.

/** A record whose key, value and headers are read as UTF-8. If a header is repeated, its last value is used. */
export interface Message {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestamp: Date
  readonly key: string | null
  readonly value: string | null
  readonly headers: Readonly<Record<string, string | null>>
}

/** A record that was read from a topic. */
export interface StoredMessage extends Message {
  /**
   * The record's key, value and headers as undecoded Buffers. The headers are in their original order. This property is
   * not enumerable, so equality assertions ignore it.
   */
  readonly bytes: {
    readonly key: Uint8Array | null
    readonly value: Uint8Array | null
    readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[]
  }
}

/**
 * A record whose key and value were decoded by their formats or schemas. To avoid rounding, integers beyond 2^53 are returned as
 * bigints, and decimals with too many digits for a JavaScript number are returned as strings. A key or value with neither a
 * format nor a schema id is returned as text.
 */
export interface DecodedMessage<Value = unknown> extends Omit<StoredMessage, 'key' | 'value'> {
  readonly key: unknown
  readonly value: Value
}
