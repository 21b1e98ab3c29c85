/**
 * The maximum number of levels by which JSON is indented. Without this limit, the size of the indented text would grow
 * with the square of the nesting depth.
 */
const MAX_INDENT = 24
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"\s*:?|[[{]\s*[\]}]|[[\]{},]|[^\s"[\]{},]+/g

export interface Token {
  readonly kind: 'name' | 'string' | 'literal' | 'sign'
  readonly text: string
}

/** Returns a message that says why the text is not valid JSON, or undefined if it is valid. */
export function jsonProblem(text: string): string | undefined {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

/**
 * Splits JSON text into tokens, and adds indentation. `JSON.parse` is not used, because it would round large numbers
 * and drop duplicate keys.
 */
export function indented(json: string): Token[] {
  let depth = 0
  const line = (change: number) => {
    depth = Math.max(0, depth + change)
    return `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`
  }
  return (json.match(TOKEN) ?? []).map((text): Token => {
    if (text.startsWith('"'))
      return text.endsWith(':')
        ? { kind: 'name', text: `${text.slice(0, -1).trimEnd()}: ` }
        : { kind: 'string', text: text.trimEnd() }
    if (text === '{' || text === '[') return { kind: 'sign', text: text + line(1) }
    if (text === '}' || text === ']') return { kind: 'sign', text: line(-1) + text }
    if (text === ',') return { kind: 'sign', text: text + line(0) }
    return /^[[{]/.test(text) ? { kind: 'sign', text: text[0]! + text.at(-1) } : { kind: 'literal', text }
  })
}

export const indentedText = (json: string): string =>
  indented(json)
    .map(({ text }) => text)
    .join('')
