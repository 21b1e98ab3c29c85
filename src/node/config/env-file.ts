// Reads an `.env` file as Docker Compose reads an `env_file`.

type Variables = Record<string, string>
type Environment = Readonly<Record<string, string | undefined>>

/** A quoted value may span lines. After a value, `#` starts a comment only if a space or tab precedes it. */
const ASSIGNMENT =
  /^[ \t]*(?:export[ \t]+)?([\w-]+)[ \t]*[=:][ \t]*(?:"((?:\\[\s\S]|[^"\\])*)"|'((?:\\'|[^'])*)'|(?!["'])(.*?))(?:[ \t]+#.*|[ \t]*)$/gm
/** A name alone passes on the variable of the environment, which a node reads anyway. */
const NO_ASSIGNMENT = /^[ \t]*(#.*|(export[ \t]+)?\w+)?[ \t]*$/
/** Other forms stay as they are, such as the `${file:PATH:KEY}` of a config provider. */
const REFERENCE = /\$(?:\$|([a-z_]\w*)|\{([a-z_]\w*)(?:(:?)([-+?])((?:[^{}]|\{[^{}]*\})*))?\})/gi
const ESCAPES: Variables = { n: '\n', r: '\r', t: '\t', $: '$$' }

/** Returns whether the text sets a KAFKA_ variable, and has no key that contains a dot. */
export function isEnvFile(text: string): boolean {
  const hasKey = /^[ \t]*[\w-]+\.[\w.-]+[ \t]*[=: ]/m.test(text.replace(ASSIGNMENT, ''))
  return !hasKey && /^[ \t]*(export[ \t]+)?KAFKA_[\w-]+[ \t]*[=:]/m.test(text)
}

/** Throws if a line would be lost. The message has no part of a value, which may be a password. */
export function variablesIn(file: string, environment: Environment): Variables {
  const text = file.replaceAll('\r\n', '\n')
  const others = text.replace(ASSIGNMENT, (assignment) => assignment.replace(/[^\n]/g, '')).split('\n')
  const stray = others.findIndex((line) => !NO_ASSIGNMENT.test(line))
  if (stray >= 0)
    throw new Error(`line ${stray + 1} is not of the form NAME=value, or its quotes do not enclose the value`)
  const variables: Variables = {}
  for (const [, name, double, single, bare] of text.matchAll(ASSIGNMENT)) {
    const template = double?.replace(/\\([nrt"\\$])/g, (_, letter: string) => ESCAPES[letter] ?? letter) ?? bare!
    variables[name!] = single?.replaceAll("\\'", "'") ?? expanded(template, { ...variables, ...environment }, name!)
  }
  return variables
}

/** Compose only warns of a variable that is not set, and so cuts a password that has a `$`. */
function expanded(template: string, known: Environment, owner: string): string {
  return template.replace(REFERENCE, (whole, plain, braced, colon, operator, other = '') => {
    if (whole === '$$') return '$'
    const found = known[plain ?? braced]
    const value = colon && found === '' ? undefined : found
    if (operator === '+') return value === undefined ? '' : expanded(other, known, owner)
    if (value !== undefined) return value
    if (operator === '-') return expanded(other, known, owner)
    throw new Error(
      `${owner} refers to a variable that is not set; set it, or put the value in single quotes to keep its $`,
    )
  })
}
