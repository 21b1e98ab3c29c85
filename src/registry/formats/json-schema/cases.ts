import type { Json } from '../json.ts'
import type { Budget } from '../limits.ts'
import { type Bound, type Node, typeOf, VALUE_TYPES, type ValueType } from './node.ts'
import { isMultiple, isWithin, type Side, wholeBound } from './numbers.ts'
import type { Validator } from './validator.ts'

/**
 * The maximum nesting depth to inspect when deciding whether a schema is empty, meaning that no value can satisfy it.
 * Nested objects are inspected because one unsatisfiable required property makes the whole object unsatisfiable. One
 * level is usually enough.
 */
const MAX_EMPTY_DEPTH = 3

/**
 * Describes a set of JSON values of one type. A value belongs to the set if it matches every subschema in `parts` and
 * no subschema in `excluded`.
 */
export interface Case {
  readonly type: ValueType
  readonly parts: readonly Node[]
  readonly excluded: readonly Node[]
}

type Count = 'Length' | 'Items' | 'Properties'

export const least = ({ parts }: Case, count: Count): number =>
  parts.reduce((most, part) => Math.max(most, part[`min${count}`] ?? 0), 0)
export const most = ({ parts }: Case, count: Count): number =>
  parts.reduce((fewest, part) => Math.min(fewest, part[`max${count}`] ?? fewest), Number.POSITIVE_INFINITY)

export function boundsOf({ type, parts }: Case, side: Side): Bound[] {
  const bounds = parts.flatMap((part) => part[side] ?? [])
  return type === 'integer' ? bounds.map((bound) => wholeBound(bound, side)) : bounds
}

/**
 * Returns whether the subschema is free of keywords such as `allOf`, `if` and `contains`, which apply further schemas.
 * Without them, `unevaluatedProperties` means the same as `additionalProperties`, and `unevaluatedItems` the same as
 * `additionalItems`.
 */
export const standsAlone = (node: Node): boolean =>
  !(node.allOf ?? node.anyOf ?? node.oneOf ?? node.condition ?? node.dependentSchemas ?? node.contains)

/**
 * Breaks a JSON Schema into simpler alternatives, called cases: one for each choice of JSON type and of `anyOf` and
 * `oneOf` branches. The result is an approximation. Together the cases allow every valid value, but they may also allow
 * some invalid ones.
 */
export class Cases {
  readonly #budget: Budget
  readonly #validator: Validator

  constructor(budget: Budget, validator: Validator) {
    this.#budget = budget
    this.#validator = validator
  }

  /**
   * Returns the intersection of the schemas in `nodes` as a list of alternatives (cases), each with a single JSON type.
   * For example, `{"type": ["string", "null"]}` gives two cases.
   */
  of(nodes: readonly Node[]): Case[] {
    return VALUE_TYPES.flatMap((type) => this.narrowed({ type, parts: [], excluded: [] }, nodes))
  }

  narrowed(base: Case, nodes: readonly Node[]): Case[] {
    return nodes.reduce<Case[]>((cases, node) => cases.flatMap((each) => this.#with(each, node)), [base])
  }

  #with(base: Case, node: Node): Case[] {
    const { type } = base
    if (node.types?.includes(type) === false) return []
    if (type === 'fraction' && node.multipleOf !== undefined && isMultiple(node.multipleOf, 1)) return []
    this.#budget.spend(base.parts.length >> 2)
    if (base.parts.includes(node)) return [base]
    this.#budget.enter()
    const { allOf = [], anyOf, oneOf, not } = node
    const excluded = not === undefined ? base.excluded : [...base.excluded, not]
    let cases = this.narrowed({ type, parts: [...base.parts, node], excluded }, allOf)
    if (anyOf !== undefined) cases = cases.flatMap((each) => anyOf.flatMap((branch) => this.#branch(each, branch, [])))
    if (oneOf !== undefined)
      cases = cases.flatMap((each) => oneOf.flatMap((branch) => this.#branch(each, branch, oneOf)))
    this.#budget.leave()
    return cases
  }

  #branch(base: Case, branch: Node, rivals: readonly Node[]): Case[] {
    this.#budget.spend(0.25)
    return this.#with(base, branch).map((each) => {
      this.#budget.spend((each.excluded.length + rivals.length) >> 4)
      return { ...each, excluded: [...each.excluded, ...rivals.filter((rival) => rival !== branch)] }
    })
  }

  /**
   * Lists every JSON value that is valid for one alternative of a schema. The values can be listed only if the
   * alternative has the type `null` or `boolean`, or has a fixed list of values such as an `enum`. For any other
   * alternative, the result is undefined.
   */
  values({ type, parts, excluded }: Case): Json[] | undefined {
    const listed =
      type === 'null'
        ? [null]
        : type === 'boolean'
          ? [true, false]
          : parts.find((part) => part.values)?.values?.values()
    if (listed === undefined) return undefined
    const fits = (node: Node, value: Json) => this.#validator.misfit(node, value) === undefined
    return [...listed].filter((value) => {
      this.#budget.spend(0.1)
      return (
        typeOf(value) === type &&
        parts.every((part) => fits(part, value)) &&
        !excluded.some((node) => fits(node, value))
      )
    })
  }

  /** Returns the subschemas that apply to the value of a named property. */
  ofProperty({ parts }: Case, name: string): Node[] {
    this.#budget.spend(parts.length)
    return parts.flatMap((part) => {
      const nodes = this.#validator.ofProperty(part, name)
      return nodes.length === 0 && part.unevaluatedProperties && standsAlone(part)
        ? [part.unevaluatedProperties]
        : nodes
    })
  }

  /**
   * Returns true if no JSON value can match all of these subschemas. False means only that this could not be proven.
   */
  allowNothing(nodes: readonly Node[], depth = 0): boolean {
    return this.of(nodes).every((each) => this.isEmpty(each, depth))
  }

  isEmpty(one: Case, depth = 0): boolean {
    this.#budget.spend(one.parts.length)
    const values = this.values(one)
    if (values !== undefined) return values.length === 0
    if (one.type === 'string') return least(one, 'Length') > most(one, 'Length')
    if (one.type === 'array') return least(one, 'Items') > most(one, 'Items')
    if (one.type !== 'object') {
      const beyond = (lower: Bound, upper: Bound) =>
        isWithin(lower, { ...upper, isExclusive: !upper.isExclusive }, 'lower')
      const uppers = boundsOf(one, 'upper')
      return boundsOf(one, 'lower').some((lower) => uppers.some((upper) => beyond(lower, upper)))
    }
    const required = depth < MAX_EMPTY_DEPTH ? one.parts.flatMap((part) => [...(part.required ?? [])]) : []
    return required.some((name) => this.allowNothing(this.ofProperty(one, name), depth + 1))
  }
}
