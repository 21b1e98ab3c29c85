import { TlsConfigError } from './tls-config-error.ts'

/** Returns the user name for the subject of a certificate; undefined if no rule matches. */
export type PrincipalRules = (subject: string) => string | undefined

/** One rule and the comma after it. A rule may contain commas, and slashes as `\/`. */
const RULE = /\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,\s*|$)/y

/** Classes of java.util.regex that JavaScript lacks, or gives another meaning. */
const POSIX_CLASSES: Readonly<Record<string, string>> = {
  Lower: 'a-z',
  Upper: 'A-Z',
  Alpha: 'a-zA-Z',
  Digit: '0-9',
  Alnum: 'a-zA-Z0-9',
  XDigit: '0-9a-fA-F',
  Punct: '!-\\/:-@\\[-`{-~',
  Space: ' \\t-\\r',
}

/** Parses ssl.principal.mapping.rules (KIP-371). The first rule that matches the whole subject counts. */
export function parsePrincipalRules(text: string): PrincipalRules {
  const rules: PrincipalRules[] = []
  for (let at = 0; at < text.length; at = RULE.lastIndex) {
    RULE.lastIndex = at
    const match = RULE.exec(text)
    if (match === null) throw invalid(text.slice(at), 'expected DEFAULT, or RULE:pattern/replacement/ with L or U')
    const [, pattern, replacement = '', letterCase = ''] = match
    rules.push(pattern === undefined ? (subject) => subject : rule(pattern, replacement, letterCase))
  }
  return (subject) => {
    for (const apply of rules) {
      const name = apply(subject)
      if (name !== undefined) return name
    }
    return undefined
  }
}

function rule(pattern: string, replacement: string, letterCase: string): PrincipalRules {
  const [prefix = '', flags = ''] = /^\(\?([is]+)\)/.exec(pattern) ?? []
  const source = inJavaScript(pattern.slice(prefix.length))
  let anywhere: RegExp
  try {
    anywhere = new RegExp(source, `gu${flags}`)
  } catch (cause) {
    throw invalid(pattern, `this pattern is not supported (${(cause as Error).message.split(': ').at(-1)})`)
  }
  const whole = new RegExp(`^(?:${source})$`, `u${flags}`)
  return (subject) => {
    if (!whole.test(subject)) return undefined
    // Apache Kafka replaces each match, and not only the whole subject.
    let name = ''
    let end = 0
    for (const match of subject.matchAll(anywhere)) {
      name += subject.slice(end, match.index) + expand(replacement, match)
      end = match.index + match[0].length
    }
    name += subject.slice(end)
    return letterCase === 'L' ? name.toLowerCase() : letterCase === 'U' ? name.toUpperCase() : name
  }
}

const ANCHORS: Readonly<Record<string, string>> = { A: '^', z: '$', Z: '$' }

const literal = (text: string) => text.replace(/\W/gu, (sign) => `\\u{${sign.codePointAt(0)!.toString(16)}}`)

const escaped = (sign: string) => ANCHORS[sign] ?? (/[a-z\d]/i.test(sign) ? `\\${sign}` : literal(sign))

/** Rewrites the syntax that only java.util.regex has. What remains of it is a syntax error with the flag `u`. */
function inJavaScript(pattern: string): string {
  let isInClass = false
  return pattern.replace(/\\Q(.*?)(?:\\E|$)|\\p\{(\w+)\}|\\(.)|&&|[[\]]/gu, (token, quoted, name, sign) => {
    if (quoted !== undefined) return literal(quoted)
    if (name !== undefined && Object.hasOwn(POSIX_CLASSES, name))
      return isInClass ? POSIX_CLASSES[name]! : `[${POSIX_CLASSES[name]}]`
    if (sign !== undefined) return escaped(sign)
    if (isInClass && (token === '&&' || token === '['))
      throw invalid(pattern, 'unions and intersections of character classes are not supported')
    if (token === '[' || token === ']') isInClass = token === '['
    return token
  })
}

/** Fills in `$1` and `${name}`. A number above the count of groups stays as it is. */
function expand(replacement: string, match: RegExpExecArray | RegExpMatchArray): string {
  return replacement.replace(/\\(.)|\$\{(\w+)\}|\$(\d+)/g, (token, sign, name, digits) => {
    if (sign !== undefined) return sign
    if (name !== undefined) return match.groups?.[name] ?? ''
    // $12 with two groups is $1 and a 2.
    for (let count = digits.length; count > 0; count--) {
      const group = Number(digits.slice(0, count))
      if (group < match.length) return (match[group] ?? '') + digits.slice(count)
    }
    return token
  })
}

const invalid = (where: string, problem: string) =>
  new TlsConfigError(`ssl.principal.mapping.rules at '${where}': ${problem}`)
