/**
 * Adds a full stop to a message that has no final punctuation. If the message ends with a Kafka error name in
 * parentheses, the full stop goes after the name: "It failed. (CODE)" becomes "It failed (CODE)."
 */
export function sentence(message: string): string {
  return message.replace(/\.( \([A-Z_]+\))$/, '$1').replace(/[^.?!]$/, '$&.')
}

/**
 * Capitalizes a message that starts with a plain word. A message that starts with something like `localhost:9092` is
 * left unchanged.
 */
export const capitalized = (message: string): string =>
  message.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase())
