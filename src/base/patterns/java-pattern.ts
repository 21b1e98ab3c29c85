import { ProtocolError } from '../../../protocol/errors.ts'
import { type Translation, translateJavaPattern } from './java-syntax.ts'
import { compilePattern } from './pattern.ts'

export interface JavaMatch {
  /** The captured texts, indexed by Java's group numbers; 0 is the whole match. An unmatched group is undefined. */
  readonly groups: readonly (string | undefined)[]
  named(name: string): string | undefined
}

/** A regular expression of java.util.regex, which is the syntax that Apache Kafka expects in its configuration. */
export class JavaPattern {
  readonly #translation: Translation
  readonly #whole: RegExp
  #test: ((text: string) => boolean) | undefined

  /**
   * Compiles a pattern written in Java's syntax. If the pattern is invalid or unsupported, throws a SyntaxError with a
   * short reason.
   */
  constructor(pattern: string) {
    this.#translation = translateJavaPattern(pattern)
    try {
      this.#whole = new RegExp(`^(?:${this.#translation.source})$`, 'u')
    } catch (cause) {
      throw new SyntaxError((cause as Error).message.split(': ').at(-1)!.toLowerCase(), { cause })
    }
  }

  /**
   * Returns whether the whole text matches. The RE2 engine is used for every pattern that it supports, so that client
   * input cannot cause exponential backtracking. A text that exceeds Odradek's length limit for RE2 is treated as not
   * matching.
   */
  matches(text: string): boolean {
    this.#test ??= this.#compile()
    try {
      return this.#test(text)
    } catch (error) {
      if (error instanceof ProtocolError) return false
      throw error
    }
  }

  /** Replaces each match in the text, as `Matcher.replaceAll` does. */
  replaceAll(text: string, replacement: (match: JavaMatch) => string): string {
    const { source, groupCount, groupNumbers } = this.#translation
    let result = ''
    let end = 0
    for (const match of text.matchAll(new RegExp(source, 'gu'))) {
      const groups = [match[0], ...Array.from({ length: groupCount }, (_, place) => match.groups![`g${place + 1}`])]
      result += text.slice(end, match.index) + replacement({ groups, named: (name) => groups[groupNumbers.get(name)!] })
      end = match.index + match[0].length
    }
    return result + text.slice(end)
  }

  #compile(): (text: string) => boolean {
    try {
      if (this.#translation.isRegular) return compilePattern(this.#translation.source)
    } catch (error) {
      // If the linear-time engine RE2 refuses the pattern, JavaScript's RegExp is used instead. RE2 refuses very large
      // patterns and repetition counts above 1,000, which Java allows.
      if (!(error instanceof ProtocolError)) throw error
    }
    return (text) => this.#whole.test(text)
  }
}
