// Parses a command line by the rules of JOpt Simple, the parser that Apache Kafka's tools use. yargs cannot do this
// job: it splits `-topic` into single letters, and refuses values that begin with a dash.
import { CommandError } from '../common/command-error.ts'

export interface Syntax {
  /**
   * Maps the syntax of each option to the option's help text. For example, the key `list` declares an option without a
   * value, `topic NAME` declares an option with a required value, and `state [STATE]` declares an option with an
   * optional value.
   */
  readonly options: Readonly<Record<string, string>>
  /** Maps each alternative spelling of an option (a short form, or its name in older releases) to the option's name. */
  readonly aliases?: Readonly<Record<string, string>>
  /**
   * The options that Apache Kafka's tool accepts but Odradek's version of the tool rejects. Each maps to a sentence
   * that tells the user what to do instead.
   */
  readonly refused?: Readonly<Record<string, string>>
}

/** An error for an invalid command line. The tool prints the message and then lists its options. */
export class UsageError extends CommandError {
  override name = 'UsageError'
}

const OPTION = /^--?([^=]+)(?:=(.*))?$/s
const ZOOKEEPER = 'There is no ZooKeeper: give --bootstrap-server with the address of a broker, such as localhost:9092.'

export class CommandLine {
  /** The positional arguments, which are neither options nor the values of options. */
  readonly words: string[] = []
  readonly #given: { name: string; spelling: string; value: string | undefined }[] = []

  /** Parses the arguments according to a tool's syntax. Throws CommandError if they are invalid. */
  constructor(args: readonly string[], { options, aliases = {}, refused = {} }: Syntax) {
    const usages = Object.keys(options).map((usage) => usage.split(' '))
    const placeholders = new Map(usages.map(([name, placeholder]) => [name!, placeholder]))
    const advice = new Map(Object.entries({ zookeeper: ZOOKEEPER, ...refused }))
    const known = [...placeholders.keys(), ...Object.keys(aliases), ...advice.keys()]
    const rest = [...args]
    for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
      const [, spelling, attached] = OPTION.exec(word) ?? []
      if (word === '--') this.words.push(...rest.splice(0))
      else if (spelling === undefined) this.words.push(word)
      else {
        if (!known.includes(spelling)) throw new UsageError(`${spelling} is not a recognized option`)
        const name = aliases[spelling] ?? spelling
        if (advice.has(name)) throw new CommandError(`Odradek does not support --${name}. ${advice.get(name)}`)
        this.#given.push({ name, spelling, value: takeValue(name, placeholders.get(name), attached, rest) })
      }
    }
  }

  has(name: string): boolean {
    return this.#given.some((option) => option.name === name)
  }

  /**
   * Returns whether the command line contains exactly this spelling of an option. An option's name and its aliases
   * count as different spellings.
   */
  hasSpelling(spelling: string): boolean {
    return this.#given.some((option) => option.spelling === spelling)
  }

  /** Returns those options from `names` that appear on the command line. */
  given<Name extends string>(names: readonly Name[]): Name[] {
    return names.filter((name) => this.has(name))
  }

  all(name: string): string[] {
    return this.#given.flatMap((option) => (option.name === name ? (option.value ?? []) : []))
  }

  /** Returns the values of several options in the order of the command line. An option without a value gives ''. */
  inOrder(names: readonly string[]): string[] {
    return this.#given.filter(({ name }) => names.includes(name)).map(({ value }) => value ?? '')
  }

  text(name: string): string | undefined {
    const values = this.all(name)
    if (values.length > 1)
      throw new CommandError(`Found multiple arguments for option ${name}, but you asked for only one`)
    return values[0]
  }

  integer(name: string): number | undefined {
    const text = this.text(name)
    if (text === undefined) return undefined
    if (!isInteger(text)) throw new CommandError(`Cannot parse argument '${text}' of option ${name}`)
    return Number(text)
  }

  required(name: string): string {
    if (!this.has(name)) throw new UsageError(`Missing required argument "[${name}]"`)
    return this.text(name) ?? ''
  }

  /** Throws an error if the option `name` was given together with any of the options in `others`. */
  forbid(name: string, others: readonly string[]): void {
    const other = this.given(others).find((each) => each !== name)
    if (this.has(name) && other !== undefined)
      throw new UsageError(`Option "[${name}]" can't be used with option "[${other}]"`)
  }
}

export const isInteger = (text: string): boolean => /^[-+]?\d+$/.test(text) && Number.isSafeInteger(Number(text))

function takeValue(name: string, placeholder: string | undefined, attached: string | undefined, rest: string[]) {
  if (placeholder === undefined) return undefined
  if (attached !== undefined) return attached
  if (placeholder.startsWith('[')) return rest[0]?.startsWith('-') ? undefined : rest.shift()
  if (rest.length === 0) throw new UsageError(`Option ${name} requires an argument`)
  return rest.shift()
}
