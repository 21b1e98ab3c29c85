/**
 * The maximum number of levels by which JSON is indented. Without this limit, the size of the indented text would grow
 * with the square of the nesting depth.
 */
const MAX_INDENT = 24
/** The last string of JSON that is cut off has no end. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*(?:"\s*:?|\\?$)|[[{]\s*[\]}]|[[\]{},]|[^\s"[\]{},]+/g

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
      return /"\s*:$/.test(text)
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

/** An object or an array that is not empty. */
export interface Block {
  /** The name of the field whose value it is. */
  readonly name: string | undefined
  readonly isArray: boolean
  /** The number of its fields or items. */
  readonly size: number
  /** Runs of tokens and inner blocks, from the opening bracket to the closing one. */
  readonly parts: readonly (readonly Token[] | Block)[]
}

/**
 * Groups the tokens of `indented` into blocks. Those with fewer than `minTokens` stay plain tokens, as do those beyond
 * the deepest indentation. A block of JSON that is cut off ends with the text.
 */
export function blocksOf(tokens: readonly Token[], minTokens: number): Block['parts'] {
  const spans = spansOf(tokens)
  const partsOf = (start: number, end: number, depth: number): Block['parts'] => {
    const parts: (Token[] | Block)[] = []
    let runStart = start
    for (let at = depth === 0 ? start : start + 1; at < end && depth < MAX_INDENT; at++) {
      const span = spans.get(at)
      if (span === undefined || span.end - at < minTokens) continue
      const before = tokens[at - 1]
      const name = before?.kind === 'name' ? before.text.slice(1, -'": '.length) : undefined
      const isArray = tokens[at]!.text.startsWith('[')
      parts.push(tokens.slice(runStart, at), {
        name,
        isArray,
        size: span.size,
        parts: partsOf(at, span.end, depth + 1),
      })
      runStart = span.end
      at = span.end - 1
    }
    return [...parts, tokens.slice(runStart, end)]
  }
  return partsOf(0, tokens.length, 0)
}

/** Maps the index of each opening bracket to the index after its closing one, and to the number of members. */
function spansOf(tokens: readonly Token[]): Map<number, { end: number; size: number }> {
  const spans = new Map<number, { end: number; size: number }>()
  const open: { end: number; size: number }[] = []
  for (const [at, { kind, text }] of tokens.entries()) {
    if (kind !== 'sign') continue
    const inner = open.at(-1)
    if (/^[[{]\n/.test(text)) {
      open.push({ end: tokens.length, size: 1 })
      spans.set(at, open.at(-1)!)
    } else if (inner && text.startsWith(',')) inner.size++
    else if (inner && text.startsWith('\n')) open.pop()!.end = at + 1
  }
  return spans
}
