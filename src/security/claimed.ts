const MAX_CHARACTERS = 80

/** Quotes what a client claims, so that a message that names two such values still fits a line of the log. */
export function quoted(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing'
  return text.length <= MAX_CHARACTERS ? text : `${text.slice(0, MAX_CHARACTERS)}...`
}
