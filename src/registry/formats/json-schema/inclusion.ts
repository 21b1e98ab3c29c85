import { printJson, shortened } from '../json.ts'
import { type Budget, MAX_INCOMPATIBILITIES } from '../limits.ts'
import { type Case, Cases, most, standsAlone } from './cases.ts'
import { Claims, Sameness } from './claims.ts'
import {
  below,
  countProblems,
  numberProblems,
  type Problems,
  problem,
  requiredProblems,
  stringProblems,
  uniquenessProblems,
} from './narrowing.ts'
import { ANYTHING, type Node, typeNames } from './node.ts'
import { Validator } from './validator.ts'

const STRINGS: Node = { types: ['string'] }

/**
 * Checks that the reader's schema accepts every value that the writer's schema allows, and returns the
 * incompatibilities. The check is conservative: if it cannot prove compatibility, for example between two different
 * `pattern` values, it reports an incompatibility.
 */
export function inclusionProblems(reader: Node, writer: Node, budget: Budget): Problems {
  return below('$', new Inclusion(budget, new Validator(budget)).problems(reader, [writer]))
}

/** Returns the target of a subschema that is only a `$ref`. */
const referred = (node: Node): Node =>
  node.allOf?.length === 1 && Object.keys(node).length === 1 ? node.allOf[0]! : node

class Inclusion {
  readonly #budget: Budget
  readonly #validator: Validator
  readonly #cases: Cases
  readonly #same: Sameness
  readonly #claims = new Claims<Problems>()

  constructor(budget: Budget, validator: Validator) {
    this.#budget = budget
    this.#validator = validator
    this.#cases = new Cases(budget, validator)
    this.#same = new Sameness(budget)
  }

  /**
   * Checks that the reader's schema accepts every value that the writer can produce, and returns the incompatibilities.
   * The writer's schema is the intersection (`allOf`) of the subschemas in `written`.
   */
  problems(reader: Node, written: readonly Node[]): Problems {
    if (this.#isAmong(reader, written)) return []
    const check = () => {
      const problems = this.#ofCases(reader, this.#cases.of(written))
      return problems.length === 0 ? undefined : problems
    }
    return this.#claims.failure([reader, ...written].map(referred), check) ?? []
  }

  #isAmong(reader: Node, written: readonly Node[]): boolean {
    return this.#same.holds(reader, ANYTHING) || written.some((node) => this.#same.holds(reader, node))
  }

  #ofCases(reader: Node, cases: readonly Case[]): Problems {
    const problems = cases.flatMap((each) => {
      const values = this.#cases.values(each)
      if (values === undefined) {
        const found = this.#ofCase(reader, each)
        return found.length === 0 || this.#cases.isEmpty(each) ? [] : found
      }
      const refused = values.find((value) => this.#validator.misfit(reader, value) !== undefined)
      if (refused === undefined) return []
      const code = each.parts.some((part) => part.values) ? 'ENUM_ARRAY_NARROWED' : 'TYPE_NARROWED'
      return problem(code, `the reader does not accept the writer's ${shortened(printJson(refused))}`)
    })
    const distinct = new Map(problems.map((each) => [`${each.code} ${each.path}`, each]))
    return [...distinct.values()].slice(0, MAX_INCOMPATIBILITIES)
  }

  #ofCase(reader: Node, writer: Case): Problems {
    if (reader.types?.includes(writer.type) === false) {
      const accepted = typeNames(reader.types) || 'nothing'
      return problem(
        'TYPE_NARROWED',
        `the reader accepts ${accepted}, and the writer may write ${typeNames([writer.type])}`,
      )
    }
    if (this.#isAmong(reader, writer.parts)) return []
    if (reader.values !== undefined)
      return problem('ENUM_ARRAY_NARROWED', 'the reader accepts only listed values, and the writer has no such list')
    this.#budget.enter()
    const problems = [
      ...this.#ofType(reader, writer),
      ...(reader.allOf?.flatMap((part) => this.#ofCase(part, writer)) ?? []),
      ...(reader.anyOf === undefined ? [] : this.#branches(reader.anyOf, writer, 'anyOf')),
      ...(reader.oneOf === undefined ? [] : this.#branches(reader.oneOf, writer, 'oneOf')),
      ...this.#condition(reader, writer),
    ]
    if (reader.not !== undefined && !this.#avoids(writer, reader.not))
      problems.push(...problem('NOT_TYPE_EXTENDED', `the writer may write what the reader's "not" refuses`))
    this.#budget.leave()
    return problems.slice(0, MAX_INCOMPATIBILITIES)
  }

  #ofType(reader: Node, writer: Case): Problems {
    if (writer.type === 'string') return stringProblems(reader, writer)
    if (writer.type === 'array') return [...this.#items(reader, writer), ...this.#contains(reader, writer)]
    return writer.type === 'object' ? this.#object(reader, writer) : numberProblems(reader, writer)
  }

  /**
   * Returns true if `writer` and the subschema `node` provably have no JSON value in common.
   *
   * @param writer one alternative of the writer's schema, such as a branch of an `anyOf`
   */
  #avoids(writer: Case, node: Node): boolean {
    const isExcluded = (overlap: Case) =>
      writer.excluded.some((excluded) => this.#ofCase(excluded, { ...overlap, excluded: [] }).length === 0)
    if (writer.excluded.some((excluded) => this.#same.holds(excluded, node))) return true
    const overlaps = this.#cases.narrowed(writer, [node]).filter((each) => !this.#cases.isEmpty(each))
    return (
      overlaps.length === 0 ||
      writer.excluded.some((excluded) => this.problems(excluded, [node]).length === 0) ||
      // `overlaps` describes the values that might match both schemas. If a `not` or `oneOf` in the writer's schema
      // forbids all of them, the schemas are disjoint after all.
      overlaps.every(isExcluded)
    )
  }

  #branches(branches: readonly Node[], writer: Case, keyword: 'anyOf' | 'oneOf'): Problems {
    let nearest: Problems | undefined
    const isDeep = (problems: Problems | undefined) => problems?.every(({ path }) => path !== '') === true
    // Shortcut: if the writer's schema contains one of the reader's anyOf/oneOf branches unchanged, try only that
    // branch.
    const kept = branches.find((branch) => this.#isAmong(branch, writer.parts))
    for (const branch of kept === undefined ? branches : [kept]) {
      this.#budget.spend()
      const problems = this.#ofCase(branch, writer)
      if (problems.length > 0) {
        if (isDeep(problems) && problems.length < (nearest?.length ?? Number.POSITIVE_INFINITY)) nearest = problems
        continue
      }
      const rivals = keyword === 'oneOf' ? branches.toSpliced(branches.indexOf(branch), 1) : []
      if (rivals.every((rival) => this.#avoids(writer, rival))) return []
      return problem('SUM_TYPE_OVERLAPS', `a value of the writer may fit two branches of the reader's "oneOf"`)
    }
    const type = typeNames([writer.type])
    return (
      nearest ??
      problem('SUM_TYPE_NARROWED', `no branch of the reader's "${keyword}" accepts each ${type} of the writer`)
    )
  }

  #condition({ condition }: Node, writer: Case): Problems {
    if (condition === undefined) return []
    const { test, whenValid, otherwise } = condition
    const kept = writer.parts.flatMap((part) =>
      part.condition && this.#same.holds(part.condition.test, test) ? part.condition : [],
    )
    const passing = this.#cases.narrowed(writer, [test, ...kept.map((each) => each.whenValid)])
    const failing = this.#cases.narrowed(
      { ...writer, excluded: [...writer.excluded, test] },
      kept.map((each) => each.otherwise),
    )
    return [...this.#ofCases(whenValid, passing), ...this.#ofCases(otherwise, failing)]
  }

  #items(reader: Node, writer: Case): Problems {
    const problems = [...countProblems(reader, writer, 'Items'), ...uniquenessProblems(reader, writer)]
    const tupleLength = [reader, ...writer.parts].reduce(
      (longest, part) => Math.max(longest, part.prefixItems?.length ?? 0),
      0,
    )
    const maxItems = most(writer, 'Items')
    for (let index = 0; index <= tupleLength && index < maxItems; index++) {
      this.#budget.spend(writer.parts.length)
      const at = (node: Node) => node.prefixItems?.[index] ?? node.items
      const written = writer.parts.flatMap(
        (part) => at(part) ?? (standsAlone(part) ? part.unevaluatedItems : undefined) ?? [],
      )
      const found = this.problems(at(reader) ?? reader.unevaluatedItems ?? ANYTHING, written)
      problems.push(...below(index < tupleLength ? `[${index}]` : '[]', found))
    }
    return problems
  }

  #contains({ contains, minContains = 1, maxContains }: Node, writer: Case): Problems {
    const keeps = (part: Node) => {
      if (part.contains === undefined || (part.minContains ?? 1) < minContains) return false
      if (maxContains === undefined) return this.problems(contains!, [part.contains]).length === 0
      return (part.maxContains ?? Number.POSITIVE_INFINITY) <= maxContains && this.#same.holds(contains!, part.contains)
    }
    if (contains === undefined || writer.parts.some(keeps)) return []
    return problem('CONTAINS_NARROWED', `the writer may write arrays that the reader's "contains" refuses`)
  }

  #object(reader: Node, writer: Case): Problems {
    const names = new Set([reader, ...writer.parts].flatMap((part) => [...(part.properties?.keys() ?? [])]))
    this.#budget.spend(names.size + (reader.required?.size ?? 0) * writer.parts.length)
    const writtenNames = [STRINGS, ...writer.parts.flatMap((part) => part.propertyNames ?? [])]
    return [
      ...countProblems(reader, writer, 'Properties'),
      ...requiredProblems(reader, writer),
      ...[...names].flatMap((name) => below(`.${shortened(name)}`, this.#property(reader, writer, name))),
      ...this.#otherProperties(reader, writer),
      ...below('.<name>', this.problems(reader.propertyNames ?? ANYTHING, writtenNames)),
      ...[...(reader.dependentSchemas ?? [])].flatMap(([name, node]) => {
        const kept = writer.parts.flatMap((part) => part.dependentSchemas?.get(name) ?? [])
        return this.#ofCases(node, this.#cases.narrowed(writer, [{ required: new Set([name]) }, ...kept]))
      }),
    ]
  }

  #property(reader: Node, writer: Case, name: string): Problems {
    const read = this.#validator.ofProperty(reader, name)
    if (read.length === 0 && reader.unevaluatedProperties !== undefined) read.push(reader.unevaluatedProperties)
    const written = this.#cases.ofProperty(writer, name)
    const problems = read.flatMap((node) => this.problems(node, written))
    if (problems.length === 0) return []
    if (!writer.parts.some((part) => part.properties?.has(name))) {
      const reason = 'the writer allows other properties, so it may write another value under this new name'
      return problem('PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL', reason)
    }
    if (reader.properties?.has(name)) return problems
    return problem('PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL', "the reader does not allow the writer's property")
  }

  /** Checks compatibility for the object properties that neither the reader's nor the writer's schema lists by name. */
  #otherProperties(reader: Node, writer: Case): Problems {
    const patterns = reader.patternProperties ?? new Map<string, Node>()
    const rest = reader.additionalProperties ?? reader.unevaluatedProperties ?? ANYTHING
    const accepts = (node: Node, pattern?: string) => {
      // A written value satisfies all of `writer.parts` at once, as with `allOf`. So if any one part is at least as
      // strict as the reader's schema, the reader accepts the value.
      const choices = writer.parts.map((part) => {
        if (pattern !== undefined && part.patternProperties?.has(pattern)) return [part.patternProperties.get(pattern)!]
        const possible = [...(part.patternProperties ?? [])].filter(
          ([each]) => pattern !== undefined || !patterns.has(each),
        )
        this.#budget.spend(1 + (part.patternProperties?.size ?? 0))
        const other = part.additionalProperties ?? (standsAlone(part) ? part.unevaluatedProperties : undefined)
        return [other ?? ANYTHING, ...possible.map(([, each]) => each)]
      })
      return choices.some((nodes) => nodes.every((each) => this.problems(node, [each]).length === 0))
    }
    if (this.#same.holds(rest, ANYTHING) && patterns.size === 0) return []
    if (accepts(rest) && [...patterns].every(([pattern, node]) => accepts(node, pattern))) return []
    return problem('ADDITIONAL_PROPERTIES_NARROWED', 'the writer may write other properties that the reader refuses')
  }
}
