import { shortened } from '../json.ts'
import { type Budget, MAX_INCOMPATIBILITIES } from '../limits.ts'
import type { Incompatibility } from '../schema.ts'
import {
  type AvroType,
  type EnumType,
  isNamed,
  type NamedType,
  nameOf,
  type RecordType,
  simpleName,
  type UnionType,
} from './types.ts'

/** Avro's type promotions. Maps each reader type to the writer types that can be promoted to it. */
const PROMOTIONS: Partial<Record<AvroType['kind'], readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  string: ['bytes'],
  bytes: ['string'],
}

/** The incompatibilities between two Avro types. Each has a path to its location, relative to those types. */
type Problems = readonly Incompatibility[]

const problem = (code: string, reason: string): Problems => [{ code, path: '', reason }]
const below = (step: string, problems: Problems): Problems =>
  problems.slice(0, MAX_INCOMPATIBILITIES).map((each) => ({ ...each, path: step + each.path }))

/**
 * Returns the reasons why data written with `writer` cannot be read with `reader`, by the "Schema Resolution" rules of
 * the Avro specification. The reasons use the codes of Apache Avro's `SchemaCompatibility`.
 */
export function resolutionProblems(reader: AvroType, writer: AvroType, budget: Budget): Problems {
  return below(simpleName(nameOf(reader)), new Resolution(budget).problems(reader, writer))
}

class Resolution {
  readonly #budget: Budget
  readonly #known = new Map<NamedType, Map<NamedType, Problems>>()

  constructor(budget: Budget) {
    this.#budget = budget
  }

  problems(reader: AvroType, writer: AvroType): Problems {
    this.#budget.enter()
    const problems = this.#compare(reader, writer)
    this.#budget.leave()
    return problems
  }

  #compare(reader: AvroType, writer: AvroType): Problems {
    if (writer.kind === 'union') return writer.branches.flatMap((branch) => this.problems(reader, branch))
    if (reader.kind === 'union') return this.#anyBranch(reader, writer)
    if (reader.kind !== writer.kind) {
      if (PROMOTIONS[reader.kind]?.includes(writer.kind)) return []
      return problem('TYPE_MISMATCH', `the reader's ${described(reader)} cannot read the writer's ${described(writer)}`)
    }
    if (isNamed(reader) && isNamed(writer)) return this.#once(reader, writer)
    if (!('items' in reader && 'items' in writer)) return []
    return below(reader.kind === 'array' ? '[]' : '{}', this.problems(reader.items, writer.items))
  }

  #anyBranch(reader: UnionType, writer: AvroType): Problems {
    let nearest: Problems | undefined
    for (const branch of reader.branches) {
      this.#budget.spend(isNamed(branch) ? branch.aliases.length : 0)
      if (isNamed(branch) && isNamed(writer) && !namesMatch(branch, writer)) continue
      const problems = this.problems(branch, writer)
      if (problems.length === 0) return []
      if (branch.kind === writer.kind) nearest ??= problems
    }
    return (
      nearest ??
      problem('MISSING_UNION_BRANCH', `the reader's union has no branch for the writer's ${described(writer)}`)
    )
  }

  /**
   * Compares each pair of named types only once. In a recursive type, a pair comes up again before its first comparison
   * has finished. The repeated pair counts as compatible, because the first comparison will report any problems.
   */
  #once(reader: NamedType, writer: NamedType): Problems {
    const byWriter = this.#known.getOrInsertComputed(reader, () => new Map<NamedType, Problems>())
    if (!byWriter.has(writer)) byWriter.set(writer, []).set(writer, below('', this.#named(reader, writer)))
    const problems = byWriter.get(writer)!
    this.#budget.spend(problems.length)
    return problems
  }

  #named(reader: NamedType, writer: NamedType): Problems {
    this.#budget.spend(reader.aliases.length)
    if (!namesMatch(reader, writer))
      return problem(
        'NAME_MISMATCH',
        `the reader's ${described(reader)} has neither the name nor an alias ${writer.name}`,
      )
    if (reader.kind === 'record' && writer.kind === 'record') return this.#fields(reader, writer)
    if (reader.kind === 'enum' && writer.kind === 'enum') return this.#symbols(reader, writer)
    if (reader.kind !== 'fixed' || writer.kind !== 'fixed' || reader.size === writer.size) return []
    return problem('FIXED_SIZE_MISMATCH', `the reader's size is ${reader.size}, the writer's is ${writer.size}`)
  }

  #fields(reader: RecordType, writer: RecordType): Problems {
    return [...reader.fields.values()].flatMap((field) => {
      this.#budget.spend(1 + field.aliases.length)
      const written = [field.name, ...field.aliases].map((name) => writer.fields.get(name)).find(Boolean)
      if (written !== undefined) return below(`.${field.name}`, this.problems(field.type, written.type))
      if (field.default !== undefined) return []
      const reason = "the reader's field has no default, and the writer does not have the field"
      return below(`.${field.name}`, problem('READER_FIELD_MISSING_DEFAULT_VALUE', reason))
    })
  }

  #symbols(reader: EnumType, writer: EnumType): Problems {
    this.#budget.spend(writer.symbols.length)
    const missing = writer.symbols.filter((symbol) => !reader.indexes.has(symbol))
    if (missing.length === 0 || reader.default !== undefined) return []
    const symbols = shortened(missing.slice(0, 50).join(', '), 200)
    return problem('MISSING_ENUM_SYMBOLS', `the reader's enum has no default, and lacks the writer's ${symbols}`)
  }
}

const namesMatch = (reader: NamedType, writer: NamedType): boolean =>
  simpleName(reader.name) === simpleName(writer.name) || reader.aliases.includes(writer.name)

const described = (type: AvroType): string => (isNamed(type) ? `${type.kind} ${type.name}` : type.kind)
