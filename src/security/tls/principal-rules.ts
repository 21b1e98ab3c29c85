import { type JavaMatch, JavaPattern } from '../../base/patterns/java-pattern.ts'
import { TlsConfigError } from './tls-config-error.ts'

/** Returns the user name for the subject of a certificate; undefined if no rule matches. */
export type PrincipalRules = (subject: string) => string | undefined

/** Matches one rule and the comma after it. A rule may contain commas, and a slash in it is written as `\/`. */
const RULE = /\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,\s*|$)/y

/**
 * Parses ssl.principal.mapping.rules (KIP-371). The first rule that matches a certificate's whole subject determines
 * the principal.
 */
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

function rule(source: string, replacement: string, letterCase: string): PrincipalRules {
  let pattern: JavaPattern
  try {
    pattern = new JavaPattern(source)
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause
    throw invalid(source, cause.message)
  }
  return (subject) => {
    if (!pattern.matches(subject)) return undefined
    // As in Apache Kafka, replace every match of the pattern, even a match that covers only part of the certificate's
    // subject.
    const name = pattern.replaceAll(subject, (match) => expand(replacement, match))
    return letterCase === 'L' ? name.toLowerCase() : letterCase === 'U' ? name.toUpperCase() : name
  }
}

/**
 * Replaces `$1` and `${name}` in a rule's replacement text with the groups that the regular expression has captured. A
 * reference to a group number that does not exist is left unchanged.
 */
function expand(replacement: string, { groups, named }: JavaMatch): string {
  return replacement.replace(/\\(.)|\$\{(\w+)\}|\$(\d+)/g, (token, sign, name, digits) => {
    if (sign !== undefined) return sign
    if (name !== undefined) return named(name) ?? ''
    // As in Java, use the longest prefix of the digits that is the number of an existing capture group. With only three
    // groups, `$12` means group 1 followed by a literal "2".
    for (let count = digits.length; count > 0; count--) {
      const group = Number(digits.slice(0, count))
      if (group < groups.length) return (groups[group] ?? '') + digits.slice(count)
    }
    return token
  })
}

const invalid = (where: string, problem: string) =>
  new TlsConfigError(`ssl.principal.mapping.rules at '${where}': ${problem}`)
