import { nearestName } from '../../base/nearest-name.ts'

/**
 * A one-letter difference counts as a typo only in words at least this long. Short words such as `cart` and `part` are
 * usually meant to differ.
 */
const MIN_WORD_LENGTH = 5

const wordsOf = (name: string): string[] =>
  (name.match(/[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+/g) ?? []).map((word) => word.toLowerCase())

function isTypo(one: string, other: string): boolean {
  if (/\d/.test(one + other)) return false
  if (Math.min(one.length, other.length) >= 3 && (`${one}s` === other || `${other}s` === one)) return true
  // A difference in only the last letter is not treated as a typo. Such words usually belong to a series, such as
  // `topica` and `topicb`.
  if (one.slice(0, -1) === other.slice(0, -1)) return false
  return Math.min(one.length, other.length) >= MIN_WORD_LENGTH && nearestName([other], one, 1) !== undefined
}

/** Finds the topics whose names differ from a given name only in case, in separators, or by a typo in one word. */
export class SimilarNames {
  readonly #topics: readonly { readonly name: string; readonly words: readonly string[]; readonly plain: string }[]

  constructor(names: Iterable<string>) {
    this.#topics = Array.from(names, (name) => ({ name, words: wordsOf(name), plain: plainOf(name) }))
  }

  of(name: string): string[] {
    const [words, plain] = [wordsOf(name), plainOf(name)]
    const hasOneTypo = (others: readonly string[]) => {
      if (others.length !== words.length) return false
      const place = words.findIndex((word, index) => word !== others[index])
      const isOnly = place >= 0 && words.every((word, index) => index <= place || word === others[index])
      return isOnly && isTypo(words[place]!, others[place]!)
    }
    return this.#topics
      .filter((topic) => topic.name !== name && (topic.plain === plain || hasOneTypo(topic.words)))
      .map((topic) => topic.name)
  }
}

/**
 * Returns a name in lower case without separators. A separator between digits stays, since `shard-1-11` is not
 * `shard-11-1`.
 */
const plainOf = (name: string): string =>
  name
    .toLowerCase()
    .replace(/(?<=\d)[._-]+(?=\d)/g, '/')
    .replace(/[._-]/g, '')
