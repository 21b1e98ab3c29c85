import { shown } from '../json.ts'
import { MAX_INCOMPATIBILITIES } from '../limits.ts'
import type { Incompatibility } from '../schema.ts'
import { boundsOf, type Case, least, most } from './cases.ts'
import type { Node } from './node.ts'
import { boundText, isMultiple, isWithin } from './numbers.ts'

// Finds where the reader's JSON Schema is stricter than the writer's. This file covers the simple keywords, such as
// `maximum`, which contain no nested schema.

/**
 * The incompatibilities between two schemas. Each has a path that starts at the subschemas being compared, not at the
 * root schema.
 */
export type Problems = readonly Incompatibility[]

export const problem = (code: string, reason: string): Problems => [{ code, path: '', reason }]

export const below = (step: string, problems: Problems): Problems =>
  problems.slice(0, MAX_INCOMPATIBILITIES).map((each) => ({ ...each, path: step + each.path }))

const added = (code: string, what: string): Problems =>
  problem(code, `the reader requires ${what}, and the writer does not`)

export function numberProblems(reader: Node, writer: Case): Problems {
  const bounds = (['lower', 'upper'] as const).flatMap((side) => {
    const written = boundsOf(writer, side)
    const bound = reader[side]?.find((outer) => !written.some((inner) => isWithin(inner, outer, side)))
    return bound ? added(side === 'lower' ? 'MINIMUM_INCREASED' : 'MAXIMUM_DECREASED', boundText(bound, side)) : []
  })
  const { multipleOf } = reader
  const steps = [...writer.parts.flatMap((part) => part.multipleOf ?? []), ...(writer.type === 'integer' ? [1] : [])]
  if (multipleOf === undefined || steps.some((step) => isMultiple(step, multipleOf))) return bounds
  return [...bounds, ...added('MULTIPLE_OF_CHANGED', `a multiple of ${multipleOf}`)]
}

export function stringProblems(reader: Node, writer: Case): Problems {
  const { pattern } = reader
  const isKept = pattern === undefined || writer.parts.some((part) => part.pattern === pattern)
  return [
    ...countProblems(reader, writer, 'Length'),
    ...(isKept ? [] : added('PATTERN_CHANGED', `the pattern ${shown(pattern)}`)),
  ]
}

export function countProblems(reader: Node, writer: Case, count: 'Length' | 'Items' | 'Properties'): Problems {
  const [min = 0, max = Number.POSITIVE_INFINITY] = [reader[`min${count}`], reader[`max${count}`]]
  const [code, what] = [count.toUpperCase(), count === 'Length' ? 'characters' : count.toLowerCase()]
  return [
    ...(min > least(writer, count) ? added(`MIN_${code}_INCREASED`, `at least ${min} ${what}`) : []),
    ...(max < most(writer, count) ? added(`MAX_${code}_DECREASED`, `at most ${max} ${what}`) : []),
  ]
}

export function uniquenessProblems(reader: Node, writer: Case): Problems {
  const isKept = !reader.uniqueItems || most(writer, 'Items') < 2 || writer.parts.some((part) => part.uniqueItems)
  return isKept ? [] : added('UNIQUE_ITEMS_ADDED', 'unique items')
}

export const requiredProblems = (reader: Node, writer: Case): Problems =>
  [...(reader.required ?? [])]
    .filter((name) => !writer.parts.some((part) => part.required?.has(name)))
    .slice(0, MAX_INCOMPATIBILITIES)
    .flatMap((name) => below(`.${name}`, added('REQUIRED_ATTRIBUTE_ADDED', 'the property')))
