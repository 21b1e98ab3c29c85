import { createRequire } from 'node:module'
import type { Ajv, ValidateFunction } from 'ajv'
import { isList, isObject, type Json, shortened } from '../json.ts'
import { SchemaError } from '../schema.ts'

export type Draft = 4 | 6 | 7 | 2019 | 2020

/** For each draft, the class of Ajv that knows it and the id of its meta-schema. Draft 7 only adds to draft 6. */
const DRAFTS: Record<Draft, readonly [module: string, id: string]> = {
  4: ['ajv-draft-04', 'http://json-schema.org/draft-04/schema'],
  6: ['ajv', 'http://json-schema.org/draft-07/schema'],
  7: ['ajv', 'http://json-schema.org/draft-07/schema'],
  2019: ['ajv/dist/2019', 'https://json-schema.org/draft/2019-09/schema'],
  2020: ['ajv/dist/2020', 'https://json-schema.org/draft/2020-12/schema'],
}

const checks = new Map<Draft, ValidateFunction>()

/** As in other registries, a schema that names no known draft is of draft 7. */
export function draftOf(schema: Json): Draft {
  const id = isObject(schema) && typeof schema.$schema === 'string' ? schema.$schema : ''
  const number = Number(/json-schema\.org\/draft[-/](\d+)/.exec(id)?.[1])
  return number in DRAFTS ? (number as Draft) : 7
}

/** Checks a schema against the meta-schema of its draft. Ajv compiles only the meta-schema; `schema` is data to it. */
export function checkAgainstDraft(schema: Json, draft: Draft): void {
  const check = checks.get(draft) ?? compileMetaSchema(draft)
  checks.set(draft, check)
  if (check(withoutBigints(schema))) return
  const { instancePath, message, params } = check.errors![0]!
  const allowed = Array.isArray(params.allowedValues) ? `: ${params.allowedValues.join(', ')}` : ''
  throw new SchemaError(`#${shortened(instancePath, 300)} ${message}${allowed} (draft ${draft} of JSON Schema)`)
}

function compileMetaSchema(draft: Draft): ValidateFunction {
  const [module, id] = DRAFTS[draft]
  const Class = createRequire(import.meta.url)(module) as typeof Ajv
  const ajv = new Class({ strict: false, validateFormats: false, logger: false, code: { optimize: false } })
  // It compares each two values of an `enum`.
  ajv.removeKeyword('uniqueItems')
  return ajv.getSchema(id)!
}

function withoutBigints(json: Json): Json {
  if (isList(json)) return json.map(withoutBigints)
  if (!isObject(json)) return typeof json === 'bigint' ? Number(json) : json
  return Object.fromEntries(Object.entries(json).map(([key, item]) => [key, withoutBigints(item)]))
}
