import { canonical } from '../../../base/json/numbers.ts'
import {
  isList,
  isNumber,
  isObject,
  type Json,
  type JsonNumber,
  type JsonObject,
  shortened,
  shown,
  withNumbers,
} from '../json.ts'
import type { Budget } from '../limits.ts'
import { keyOf } from './keywords.ts'
import { type Node, typeNames, typeOf } from './node.ts'
import { boundText, isMultiple, isWithin } from './numbers.ts'
import { matches } from './patterns.ts'

export interface Misfit {
  readonly path: string
  readonly problem: string
}

/**
 * The properties (by name) or array items (by index) that some subschema has already validated. `unevaluatedProperties`
 * and `unevaluatedItems` apply only to the remaining properties and items.
 */
type Evaluated = Set<string | number> | undefined

const misfit = (problem: string): Misfit => ({ path: '', problem })

/**
 * Validates JSON values against a JSON Schema. Unlike libraries such as Ajv, this class limits the work of validation,
 * so that a client's schema cannot block the broker (ADR 17). The keyword `format` is not checked, which is the
 * specification's default.
 */
export class Validator {
  readonly #budget: Budget

  constructor(budget: Budget) {
    this.#budget = budget
  }

  /** Returns the first reason why a value is not valid. */
  misfit(node: Node, given: Json, outer?: Evaluated): Misfit | undefined {
    this.#budget.enter()
    const value = isNumber(given) ? this.#canonical(given) : given
    const evaluated = (outer ?? node.unevaluatedItems ?? node.unevaluatedProperties) && new Set<string | number>()
    const found =
      this.#general(node, value) ??
      this.#ofType(node, value, evaluated) ??
      this.#combined(node, value, evaluated) ??
      this.#unevaluated(node, value, evaluated)
    if (found === undefined && outer !== undefined) {
      this.#budget.spend(evaluated!.size)
      for (const key of evaluated!) outer.add(key)
    }
    this.#budget.leave()
    return found
  }

  /**
   * Returns the subschemas that apply to the property `name`. They come from the keywords `properties`,
   * `patternProperties` and `additionalProperties`.
   */
  ofProperty(node: Node, name: string): Node[] {
    const nodes = node.properties?.has(name) ? [node.properties.get(name)!] : []
    for (const [pattern, each] of node.patternProperties ?? [])
      if (matches(pattern, name, this.#budget)) nodes.push(each)
    return nodes.length === 0 && node.additionalProperties !== undefined ? [node.additionalProperties] : nodes
  }

  #canonical(number: JsonNumber): JsonNumber {
    if (typeof number !== 'number') this.#budget.spend(2 + (String(number).length >> 2))
    return canonical(number)
  }

  #key(value: Json): string {
    const key = keyOf(withNumbers(value, (number) => this.#canonical(number)))
    this.#budget.spend(1 + (key.length >> (typeof value === 'string' ? 6 : 0)))
    return key
  }

  #general({ types, values }: Node, value: Json): Misfit | undefined {
    if (types?.length === 0) return misfit('the schema allows nothing here')
    if (types?.includes(typeOf(value)) === false) return misfit(`expected ${typeNames(types)}, got ${shown(value)}`)
    if (values?.has(this.#key(value)) === false) return misfit(`${shown(value)} is not among the values of the schema`)
    return undefined
  }

  #ofType(node: Node, value: Json, evaluated: Evaluated): Misfit | undefined {
    if (isNumber(value)) return this.#number(node, value)
    if (typeof value === 'string') return this.#string(node, value)
    if (isList(value)) return this.#array(node, value, evaluated) ?? this.#contains(node, value, evaluated)
    return isObject(value) ? this.#object(node, value, evaluated) : undefined
  }

  #number(node: Node, value: JsonNumber): Misfit | undefined {
    const limits = [...(node.lower ?? []), ...(node.upper ?? [])].map((bound) => bound.value)
    // Validation may do only a limited amount of work. Numbers with many digits use up more of that budget, because
    // exact arithmetic on them is slow.
    for (const each of [value, node.multipleOf ?? 0, ...limits])
      if (typeof each !== 'number') this.#budget.spend(10 + (String(each).length >> 2))
    for (const side of ['lower', 'upper'] as const) {
      const bound = node[side]?.find((each) => !isWithin({ value, isExclusive: false }, each, side))
      if (bound !== undefined) return misfit(`expected ${boundText(bound, side)}, got ${value}`)
    }
    if (node.multipleOf === undefined) return undefined
    this.#budget.spend(10)
    return isMultiple(value, node.multipleOf) ? undefined : misfit(`${value} is not a multiple of ${node.multipleOf}`)
  }

  #string({ minLength, maxLength, pattern }: Node, value: string): Misfit | undefined {
    if (pattern !== undefined && !matches(pattern, value, this.#budget))
      return misfit(`${shown(value)} does not match the pattern ${shown(pattern)}`)
    if (minLength === undefined && maxLength === undefined) return undefined
    this.#budget.spend(value.length >> 4)
    let characters = 0
    for (const _ of value) characters++
    return countMisfit(characters, minLength, maxLength, 'characters')
  }

  #child(node: Node, value: Json, key: string | number): Misfit | undefined {
    const found = this.misfit(node, value)
    return found && { ...found, path: (typeof key === 'number' ? `[${key}]` : `.${shortened(key)}`) + found.path }
  }

  #array(node: Node, items: readonly Json[], evaluated: Evaluated): Misfit | undefined {
    for (const [index, item] of items.entries()) {
      const schema = node.prefixItems?.[index] ?? node.items
      if (schema === undefined) break
      const found = this.#child(schema, item, index)
      if (found !== undefined) return found
      evaluated?.add(index)
    }
    if (node.uniqueItems && new Set(items.map((item) => this.#key(item))).size < items.length)
      return misfit('two items are equal')
    return countMisfit(items.length, node.minItems, node.maxItems, 'items')
  }

  #contains({ contains, minContains = 1, maxContains }: Node, items: readonly Json[], evaluated: Evaluated) {
    if (contains === undefined) return undefined
    const indexes = [...items.keys()].filter((index) => this.misfit(contains, items[index]!) === undefined)
    for (const index of indexes) evaluated?.add(index)
    return countMisfit(indexes.length, minContains, maxContains, 'items that fit "contains"')
  }

  #object(node: Node, object: JsonObject, evaluated: Evaluated): Misfit | undefined {
    const names = Object.keys(object)
    this.#budget.spend(names.length)
    for (const name of node.required ?? [])
      if (!Object.hasOwn(object, name))
        return { path: `.${shortened(name)}`, problem: 'the required property is missing' }
    for (const name of names) {
      const found = this.#property(node, object, name, evaluated)
      if (found !== undefined) return found
    }
    return countMisfit(names.length, node.minProperties, node.maxProperties, 'properties')
  }

  #property(node: Node, object: JsonObject, name: string, evaluated: Evaluated): Misfit | undefined {
    for (const schema of this.ofProperty(node, name)) {
      const found = this.#child(schema, object[name]!, name)
      if (found !== undefined) return found
      evaluated?.add(name)
    }
    const dependent = node.dependentSchemas?.get(name)
    return (
      (node.propertyNames && this.#child(node.propertyNames, name, name)) ??
      (dependent && this.misfit(dependent, object, evaluated))
    )
  }

  #combined(node: Node, value: Json, evaluated: Evaluated): Misfit | undefined {
    const misfitOf = (each: Node) => this.misfit(each, value, evaluated)
    for (const each of node.allOf ?? []) {
      const found = misfitOf(each)
      if (found !== undefined) return found
    }
    const { anyOf, oneOf, not, condition } = node
    if (not !== undefined && this.misfit(not, value) === undefined) return misfit('the value fits the schema of "not"')
    return (
      (anyOf && branchesMisfit(anyOf.map(misfitOf), 'anyOf')) ??
      (oneOf && branchesMisfit(oneOf.map(misfitOf), 'oneOf')) ??
      (condition && misfitOf(misfitOf(condition.test) === undefined ? condition.whenValid : condition.otherwise))
    )
  }

  #unevaluated(node: Node, value: Json, evaluated: Evaluated): Misfit | undefined {
    const schema = isList(value) ? node.unevaluatedItems : isObject(value) ? node.unevaluatedProperties : undefined
    if (schema === undefined) return undefined
    for (const [key, item] of isList(value) ? value.entries() : Object.entries(value as JsonObject)) {
      const found = evaluated!.has(key) ? undefined : this.#child(schema, item, key)
      if (found !== undefined) return found
      evaluated!.add(key)
    }
    return undefined
  }
}

function countMisfit(count: number, least: number | undefined, most: number | undefined, what: string) {
  if (least !== undefined && count < least) return misfit(`expected at least ${least} ${what}, got ${count}`)
  return most !== undefined && count > most ? misfit(`expected at most ${most} ${what}, got ${count}`) : undefined
}

function branchesMisfit(misfits: readonly (Misfit | undefined)[], keyword: 'anyOf' | 'oneOf'): Misfit | undefined {
  const fitting = misfits.filter((each) => each === undefined).length
  if (fitting > 1 && keyword === 'oneOf') return misfit(`the value fits ${fitting} branches of "oneOf"`)
  if (fitting > 0) return undefined
  // The value matches none of the schema's alternatives. Report the mismatch that is nested deepest in the value, since
  // that mismatch most likely comes from the alternative that the user intended.
  const nearest = misfits.reduce((best, each) => (each!.path.length > best!.path.length ? each : best))!
  return nearest.path === '' ? misfit(`the value fits no branch of "${keyword}"`) : nearest
}
