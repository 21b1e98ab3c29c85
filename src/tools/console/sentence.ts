/**
 * Adds a full stop to a message that has no final punctuation. If the message ends with a Kafka error name in
 * parentheses, the full stop goes after the name: "It failed. (CODE)" becomes "It failed (CODE)."
 */
export function sentence(message: string): string {
  return message.replace(/\.( \([A-Z_]+\))$/, '$1').replace(/[^.?!]$/, '$&.')
}
