import { createRequire } from 'node:module'
import type { Ajv } from 'ajv'
import { isObject, type Json, type JsonObject, shortened, withNumbers } from '../json.ts'

export type Draft = 4 | 6 | 7 | 2019 | 2020

/**
 * Maps each JSON Schema draft to a module of the validator library Ajv and to the id of a meta-schema. Draft 6 uses the
 * module and the meta-schema of draft 7, because draft 7 is a superset of draft 6.
 */
const DRAFTS: Record<Draft, readonly [module: string, id: string]> = {
  4: ['ajv-draft-04', 'http://json-schema.org/draft-04/schema'],
  6: ['ajv', 'http://json-schema.org/draft-07/schema'],
  7: ['ajv', 'http://json-schema.org/draft-07/schema'],
  2019: ['ajv/dist/2019', 'https://json-schema.org/draft/2019-09/schema'],
  2020: ['ajv/dist/2020', 'https://json-schema.org/draft/2020-12/schema'],
}

const instances = new Map<Draft, Ajv>()

/**
 * Returns the JSON Schema draft that a schema declares. If it names no known draft, draft 7 is assumed, as in other
 * registries.
 */
export function draftOf(schema: Json): Draft {
  const id = isObject(schema) && typeof schema.$schema === 'string' ? schema.$schema : ''
  const number = Number(/json-schema\.org\/draft[-/](\d+)/.exec(id)?.[1])
  return number in DRAFTS ? (number as Draft) : 7
}

/**
 * Validates a schema against the meta-schema of its draft. Returns the first problem, together with a JSON Pointer to
 * the problem's location. The user's schema is never compiled: the validator library Ajv compiles only the meta-schema,
 * and checks the user's schema as plain data.
 */
export function draftProblem(schema: Json, draft: Draft): { pointer: string; message: string } | undefined {
  const check = ajvOf(draft).getSchema(DRAFTS[draft][1])!
  if (check(withNumbers(schema, Number))) return undefined
  const { instancePath: pointer, message, params } = check.errors![0]!
  const allowed = Array.isArray(params.allowedValues) ? `: ${params.allowedValues.join(', ')}` : ''
  return { pointer, message: `#${shortened(pointer, 300)} ${message}${allowed} (draft ${draft} of JSON Schema)` }
}

/**
 * Returns the built-in copy of a meta-schema document, given its json-schema.org URL. Users can therefore `$ref` these
 * documents without registering them.
 */
export function metaSchemaAt(url: string): JsonObject | undefined {
  const [, root, name] = /^https?:\/\/json-schema\.org\/(draft[-/][\d-]+\/)(schema|meta\/[a-z-]+)$/.exec(url) ?? []
  const draft = draftOf({ $schema: url })
  if (root === undefined || !root.includes(String(draft))) return undefined
  const found = ajvOf(draft).schemas[DRAFTS[draft][1].replace(/schema$/, name!)]?.schema as JsonObject | undefined
  return found && { ...structuredClone(found), [draft === 4 ? 'id' : '$id']: url }
}

function ajvOf(draft: Draft): Ajv {
  if (instances.has(draft)) return instances.get(draft)!
  const Class = createRequire(import.meta.url)(DRAFTS[draft][0]) as typeof Ajv
  const ajv = new Class({ strict: false, validateFormats: false, logger: false, code: { optimize: false } })
  // Without this, Ajv would check the values of an `enum` for duplicates, which takes quadratic time.
  ajv.removeKeyword('uniqueItems')
  instances.set(draft, ajv)
  return ajv
}
