/**
 * Ends a message with exactly one punctuation mark, so that messages can follow each other. The name of a Kafka error
 * moves into the sentence: "It failed. (CODE)" becomes "It failed (CODE)."
 */
export function sentence(message: string): string {
  if (message.startsWith('There is no topic ')) return message.replace(/ \([A-Z_]+\)$/, '')
  return message.replace(/\.( \([A-Z_]+\))$/, '$1').replace(/[^.?!]$/, '$&.')
}
