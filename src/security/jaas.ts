export interface JaasEntry {
  /** Java class of the login module. */
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

/** The error for an invalid JAAS configuration. Its message quotes nothing that could be a secret. */
export class JaasError extends Error {
  override name = 'JaasError'
}

const FLAGS = ['required', 'requisite', 'sufficient', 'optional']
/**
 * Matches whitespace and comments. It matches whitespace one character at a time, which prevents exponential
 * backtracking.
 */
const BLANKS = /(?:\s|\/\/[^\n]*|\/\*[\s\S]*?\*\/)*/y
/** Matches one token: a word, a quoted text, or a single character. */
const TOKEN = /([\p{L}\p{M}\p{N}_.$+/:@-]+)|"((?:\\[\s\S]|[^"\\\n])*)"|'((?:\\[\s\S]|[^'\\\n])*)'|([\s\S])/uy
/**
 * Matches the option names that error messages may quote. Any other text is not quoted, because it could be part of a
 * password.
 */
const PUBLIC_OPTIONS = /^(?:username|password|user_[\w.@-]+)$/
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', b: '\b', f: '\f' }

/** A JAAS file, with the login modules of each section. */
export interface JaasFile {
  /** The name by which error messages refer to the file. */
  readonly name: string
  readonly sections: ReadonlyMap<string, readonly JaasEntry[]>
  /** If the file cannot be used, this is the reason, and `sections` is empty. */
  readonly problem?: string
}

interface Token {
  /** The text of the token if it is an unquoted word, or else undefined. */
  readonly name: string | undefined
  /** The text of the token if the token is a quoted or unquoted word. Undefined for any other token. */
  readonly word: string | undefined
  /** The token's character if it is punctuation such as `=` or `;`, or else undefined. */
  readonly sign: string | undefined
}

/**
 * Parses the value of sasl.jaas.config, which is a single entry of the form `<module> <flag> (<option>=<value>)*;`
 * (KIP-85). Throws a JaasError if the text is invalid.
 */
export function parseJaas(text: string): JaasEntry {
  const tokens = new Tokens(text)
  const entry = entryIn(tokens, tokens.next())
  if (tokens.next() !== undefined) throw new JaasError(`there is more than one login module; keep only ${entry.module}`)
  return entry
}

/**
 * Parses a JAAS file, which consists of sections of the form `<name> { <entry>* };`.
 * @param properties the system properties, to which a value may refer as `${name}`
 * @throws JaasError if the file is invalid. The message gives the line number.
 */
export function parseJaasFile(text: string, properties: ReadonlyMap<string, string>): Map<string, JaasEntry[]> {
  const tokens = new Tokens(text)
  const sections = new Map<string, JaasEntry[]>()
  const expand = (value: string) =>
    value.replace(/\$\{([^${}]*)\}/g, (_, name: string) => {
      if (properties.has(name)) return properties.get(name)!
      throw new JaasError('a value refers to a system property that no -D option in KAFKA_OPTS sets')
    })
  try {
    for (let first = tokens.next(); first !== undefined; first = tokens.next()) {
      const name = first.word
      if (name === undefined || tokens.next()?.sign !== '{')
        throw new JaasError('expected a section such as KafkaServer {')
      if (sections.has(name)) throw new JaasError(`there is a second section ${name}`)
      const entries: JaasEntry[] = []
      for (let token = tokens.next(); token?.sign !== '}'; token = tokens.next()) {
        if (token === undefined) throw new JaasError(`the section ${name} does not end with };`)
        entries.push(entryIn(tokens, token, expand))
      }
      if (tokens.next()?.sign !== ';') throw new JaasError(`the section ${name} does not end with };`)
      sections.set(name, entries)
    }
    return sections
  } catch (cause) {
    if (!(cause instanceof JaasError)) throw cause
    throw new JaasError(`line ${tokens.line}: ${cause.message}`, { cause })
  }
}

/** Reads one login module with its options, up to its semicolon. */
function entryIn(tokens: Tokens, first: Token | undefined, expand = (value: string) => value): JaasEntry {
  const module = first?.name
  if (module === undefined) throw new JaasError('an entry must begin with a login module such as PlainLoginModule')
  const flag = tokens.next()?.name?.toLowerCase()
  if (flag === undefined || !FLAGS.includes(flag))
    throw new JaasError(`expected one of ${FLAGS.join(', ')} after the login module`)
  const options = new Map<string, string>()
  for (let token = tokens.next(); token?.sign !== ';'; token = tokens.next()) {
    if (token === undefined || token.sign === '}')
      throw new JaasError(`the entry of ${module} does not end with a semicolon`)
    const name = token.word
    if (name === undefined) throw new JaasError(`expected an option of ${module}, or a semicolon`)
    const isAssigned = tokens.next()?.sign === '='
    const value = isAssigned ? tokens.next()?.word : undefined
    if (value === undefined) throw new JaasError(missingValue(name))
    options.set(name, expand(value))
  }
  return { module, options }
}

const missingValue = (name: string): string =>
  PUBLIC_OPTIONS.test(name)
    ? `the option ${name} has no value; write ${name}="..."`
    : 'an option has no value; write option="..."'

class Tokens {
  readonly #text: string
  /** The position in the text just after the most recently read token. */
  #end = 0

  constructor(text: string) {
    this.#text = text
  }

  /** The line of the most recently read token, counted from 1. */
  get line(): number {
    return this.#text.slice(0, this.#end).split('\n').length
  }

  /** Returns the next token, or undefined at the end of the text. */
  next(): Token | undefined {
    TOKEN.lastIndex = endOf(BLANKS, this.#text, this.#end)
    const match = TOKEN.exec(this.#text)
    if (match === null) return undefined
    this.#end = TOKEN.lastIndex
    const [, name, double, single, sign] = match
    if (sign === '"' || sign === "'") throw new JaasError('a quotation mark is not closed')
    const quoted = double ?? single
    return { name, word: name ?? (quoted === undefined ? undefined : unescaped(quoted)), sign }
  }
}

function endOf(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at
  pattern.test(text)
  return pattern.lastIndex
}

const unescaped = (text: string): string =>
  text.replace(/\\([0-7]{1,3}|[\s\S])/g, (_, code: string) =>
    /^[0-7]/.test(code) ? String.fromCharCode(Number.parseInt(code, 8) & 0xff) : (ESCAPES[code] ?? code),
  )
