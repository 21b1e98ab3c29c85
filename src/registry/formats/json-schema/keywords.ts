import { canonical } from '../../../base/json/numbers.ts'
import {
  isList,
  isNumber,
  isObject,
  type Json,
  type JsonObject,
  printJson,
  shown,
  withNumbers,
  withSortedKeys,
} from '../json.ts'
import { SchemaError } from '../schema.ts'
import type { Draft } from './drafts.ts'
import { ANYTHING, type Bound, type Node, type ValueType } from './node.ts'
import { syntaxOf } from './pattern-interpreter.ts'

const MAX_PATTERN_LENGTH = 10_000
const COUNTS = ['minLength', 'maxLength', 'minItems', 'maxItems', 'minProperties', 'maxProperties'] as const

/**
 * Returns a string that is the same for equal JSON values, provided that their numbers have been normalized with
 * `canonical`.
 */
export const keyOf = (value: Json): string => printJson(withSortedKeys(value))

type Subschema = (json: Json) => Node

/**
 * Parses the constraints of a valid subschema into a form that is the same for all JSON Schema drafts. It does not
 * follow `$ref`.
 */
export function assertionsOf(json: JsonObject, draft: Draft, subschema: Subschema): Node {
  const one = (keyword: string, since: Draft = 4) =>
    draft < since || json[keyword] === undefined ? undefined : subschema(json[keyword])
  const list = (keyword: string) => (json[keyword] as Json[] | undefined)?.map((each) => subschema(each))
  const byName = (keyword: string) =>
    isObject(json[keyword])
      ? new Map(Object.entries(json[keyword]).map(([name, each]) => [name, subschema(each)]))
      : undefined
  const tuple = draft === 2020 ? 'prefixItems' : 'items'
  const hasTuple = isList(json[tuple])
  const [test, whenValid = ANYTHING, otherwise = ANYTHING] = ['if', 'then', 'else'].map((keyword) => one(keyword, 7))
  const keywords: { [Key in keyof Node]: Node[Key] | undefined } = {
    types: json.type === undefined ? undefined : [...new Set([json.type].flat().flatMap(typesOf))].sort(),
    values: valuesOf(json, draft),
    lower: boundsOf(json.minimum, json.exclusiveMinimum),
    upper: boundsOf(json.maximum, json.exclusiveMaximum),
    multipleOf: isNumber(json.multipleOf) ? canonical(json.multipleOf) : undefined,
    ...Object.fromEntries(COUNTS.map((keyword) => [keyword, countOf(json[keyword])])),
    pattern: json.pattern as string | undefined,
    prefixItems: hasTuple ? list(tuple) : undefined,
    items: one(hasTuple && draft < 2020 ? 'additionalItems' : 'items'),
    unevaluatedItems: one('unevaluatedItems', 2019),
    contains: one('contains', 6),
    ...(draft >= 2019 && { minContains: countOf(json.minContains), maxContains: countOf(json.maxContains) }),
    uniqueItems: json.uniqueItems === true || undefined,
    properties: byName('properties'),
    patternProperties: byName('patternProperties'),
    additionalProperties: one('additionalProperties'),
    unevaluatedProperties: one('unevaluatedProperties', 2019),
    propertyNames: one('propertyNames', 6),
    required: json.required === undefined ? undefined : new Set(json.required as string[]),
    dependentSchemas: dependentsOf(json, draft, subschema),
    allOf: list('allOf'),
    anyOf: list('anyOf'),
    oneOf: list('oneOf'),
    not: one('not'),
    condition: test && { test, whenValid, otherwise },
  }
  return Object.fromEntries(Object.entries(keywords).filter(([, value]) => value !== undefined))
}

const typesOf = (name: unknown): ValueType[] => (name === 'number' ? ['integer', 'fraction'] : [name as ValueType])
const countOf = (json: Json | undefined) => (json === undefined ? undefined : Number(json))

function valuesOf(json: JsonObject, draft: Draft): Node['values'] {
  const entryOf = (given: Json): [string, Json] => {
    const value = withNumbers(given, canonical)
    return [keyOf(value), value]
  }
  const values = isList(json.enum) ? new Map(json.enum.map(entryOf)) : undefined
  if (json.const === undefined || draft === 4) return values
  const [key, value] = entryOf(json.const)
  return new Map(values === undefined || values.has(key) ? [[key, value]] : [])
}

/**
 * Reads a pair of keywords such as `minimum` and `exclusiveMinimum`. In draft 4, `exclusiveMinimum: true` makes
 * `minimum` exclusive. In later drafts, `exclusiveMinimum` is a number itself.
 */
function boundsOf(inclusive: Json | undefined, exclusive: Json | undefined): Bound[] | undefined {
  const bounds: Bound[] = []
  if (isNumber(inclusive)) bounds.push({ value: canonical(inclusive), isExclusive: exclusive === true })
  if (isNumber(exclusive)) bounds.push({ value: canonical(exclusive), isExclusive: true })
  return bounds.length === 0 ? undefined : bounds
}

function dependentsOf(json: JsonObject, draft: Draft, subschema: Subschema): Node['dependentSchemas'] {
  const dependents = new Map<string, Node>()
  for (const keyword of ['dependencies', ...(draft >= 2019 ? ['dependentRequired', 'dependentSchemas'] : [])]) {
    for (const [name, each] of Object.entries(json[keyword] ?? {})) {
      const node = subschema(isList(each) ? { required: each } : each)
      dependents.set(name, dependents.has(name) ? { allOf: [dependents.get(name)!, node] } : node)
    }
  }
  return dependents.size === 0 ? undefined : dependents
}

/** Checks the length and the syntax of a subschema's regular expressions. Each error message begins with `place`. */
export function checkPatterns({ pattern: own, patternProperties }: Node, place: string): void {
  for (const pattern of [own ?? [], ...(patternProperties?.keys() ?? [])].flat()) {
    const invalid = (problem: string) => new SchemaError(`${place}the pattern ${shown(pattern)} ${problem}`)
    if (pattern.length > MAX_PATTERN_LENGTH) throw invalid(`has more than ${MAX_PATTERN_LENGTH} characters`)
    try {
      syntaxOf(pattern)
    } catch (cause) {
      throw invalid(`is not valid: ${(cause as Error).message.split(': ').at(-1)}`)
    }
  }
}
