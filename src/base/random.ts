/** Source of randomness; the simulator uses a seeded one. */
export interface Random {
  bytes(length: number): Buffer
  /** Returns an integer in [0, bound). */
  below(bound: number): number
}

/** Returns a random version 4 UUID in Kafka's text form: 22 characters of URL-safe base64, never with a leading `-`. */
export function randomUuid(random: Random): string {
  for (;;) {
    const bytes = random.bytes(16)
    bytes[6] = (bytes[6]! & 0x0f) | 0x40
    bytes[8] = (bytes[8]! & 0x3f) | 0x80
    const text = bytes.toString('base64url')
    // An id with a leading dash is discarded, because command-line tools would read it as an option. Kafka's
    // Uuid.randomUuid does the same.
    if (!text.startsWith('-')) return text
  }
}
