// This file parses and validates the bodies and parameters of REST requests. Unknown fields and parameters are ignored,
// since some clients send them.
import { isObject } from '../../base/json/value.ts'
import type { SchemaRequest } from '../candidate.ts'
import { COMPATIBILITY_LEVELS } from '../config.ts'
import type { JsonObject } from '../content.ts'
import { CODE, invalidSchema, RegistryError } from '../errors.ts'
import { MAX_REFERENCES } from '../formats/limits.ts'
import { SCHEMA_TYPES } from '../formats/schema.ts'
import { MAX_NUMBER } from '../registration.ts'
import type { Settings, VersionName } from '../state.ts'
import { isReference, MODES, type Mode } from '../topic-records.ts'

const MAX_SUBJECT_LENGTH = 1000
/** The maximum size and nesting depth of a schema's metadata. The same limits apply separately to its rule set. */
const MAX_CONTRACT = { bytes: 100_000, depth: 10 }

/** Reads a boolean query parameter. Case is ignored, since Python clients send `True`. */
export const flag = (query: URLSearchParams, name: string): boolean => query.get(name)?.toLowerCase() === 'true'

/** Returns the part of a list that the query parameters `offset` and `limit` select. */
export function page<T>(query: URLSearchParams, all: readonly T[]): T[] {
  const offset = Math.max(0, Number(query.get('offset')) || 0)
  const limit = Number(query.get('limit'))
  return all.slice(offset, limit > 0 ? offset + limit : undefined)
}

export function subjectOf(text: string): string {
  if (text !== '' && text.length <= MAX_SUBJECT_LENGTH && !/\p{Cc}/u.test(text)) return text
  throw new RegistryError(
    CODE.INVALID_SUBJECT,
    `The specified subject is not valid: a subject has 1 to ${MAX_SUBJECT_LENGTH} characters, and no control characters.`,
  )
}

export function versionOf(text: string): VersionName {
  if (text === '-1' || text.toLowerCase() === 'latest') return 'latest'
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= MAX_NUMBER) return Number(text)
  throw new RegistryError(
    CODE.INVALID_VERSION,
    `The specified version '${text}' is not a valid version id. A version is a number from 1 to ${MAX_NUMBER}, or latest.`,
  )
}

export function schemaRequestOf(body: JsonObject, query = new URLSearchParams(), client?: string): SchemaRequest {
  const schema = body.schema ?? ''
  if (typeof schema !== 'string') throw invalidSchema('the field schema must be a string; write JSON as a string too')
  const schemaType = wordOf(SCHEMA_TYPES, body.schemaType || 'AVRO')
  if (schemaType === undefined) throw invalidSchema(`schemaType must be one of ${SCHEMA_TYPES.join(', ')}`)
  const references = body.references ?? []
  if (!Array.isArray(references) || !references.every(isReference))
    throw invalidSchema('references must be a list of objects with name, subject and version')
  if (references.length > MAX_REFERENCES) throw invalidSchema(`a schema has at most ${MAX_REFERENCES} references`)
  const metadata = contractOf(body, 'metadata')
  const ruleSet = contractOf(body, 'ruleSet')
  if (schema === '' && !metadata && !ruleSet) throw invalidSchema('the request has no schema')
  const numbers = { id: numberOf(body, 'id'), version: numberOf(body, 'version') }
  const normalize = flag(query, 'normalize')
  return { schema: schema || undefined, schemaType, references, metadata, ruleSet, ...numbers, normalize, client }
}

/**
 * Reads a schema id or a version number from a field of a request body. Returns undefined if the field is missing or
 * not positive, since clients send 0 or -1 when they have no value.
 */
function numberOf(body: JsonObject, field: string): number | undefined {
  const value = (body[field] ?? 0) as number
  if (!Number.isInteger(value) || value > MAX_NUMBER) throw invalidField(field, `a whole number up to ${MAX_NUMBER}`)
  return value > 0 ? value : undefined
}

function contractOf(body: JsonObject, field: string): JsonObject | undefined {
  const value = body[field] ?? undefined
  if (value === undefined) return undefined
  const { bytes, depth } = MAX_CONTRACT
  if (!isObject(value) || isDeeper(value, depth) || Buffer.byteLength(JSON.stringify(value)) > bytes)
    throw invalidField(field, `an object of at most ${bytes} bytes and ${depth} levels`)
  return value
}

const isDeeper = (json: unknown, levels: number): boolean =>
  typeof json === 'object' &&
  json !== null &&
  (levels === 0 || Object.values(json).some((part) => isDeeper(part, levels - 1)))

/** Parses the body of a config update, and returns the settings that it specifies. */
export function settingsOf(body: JsonObject): Settings {
  const level = body.compatibility ?? undefined
  const settings = {
    compatibilityLevel: wordOf(COMPATIBILITY_LEVELS, level),
    normalize: typed(body, 'normalize', 'boolean'),
    alias: typed(body, 'alias', 'string'),
    compatibilityGroup: typed(body, 'compatibilityGroup', 'string'),
    defaultMetadata: contractOf(body, 'defaultMetadata'),
    overrideMetadata: contractOf(body, 'overrideMetadata'),
    defaultRuleSet: contractOf(body, 'defaultRuleSet'),
    overrideRuleSet: contractOf(body, 'overrideRuleSet'),
  }
  if (settings.alias) subjectOf(settings.alias as string)
  const given = Object.entries(settings).filter(([, value]) => value !== undefined)
  if (given.length > 0 && (level === undefined || settings.compatibilityLevel)) return Object.fromEntries(given)
  const levels = COMPATIBILITY_LEVELS.join(', ')
  throw new RegistryError(CODE.INVALID_LEVEL, `Invalid compatibility level: compatibility must be one of ${levels}.`)
}

export function modeIn(body: JsonObject): Mode {
  const mode = wordOf(MODES, body.mode)
  if (mode !== undefined) return mode
  throw new RegistryError(CODE.INVALID_MODE, `Invalid mode: mode must be one of ${MODES.join(', ')}.`)
}

function typed(body: JsonObject, field: string, type: 'string' | 'boolean'): unknown {
  const value = body[field] ?? undefined
  if (value !== undefined && typeof value !== type) throw invalidField(field, `a ${type}`)
  return value
}

const wordOf = <Word>(words: readonly Word[], text: unknown): Word | undefined =>
  words.find((word) => typeof text === 'string' && word === text.trim().toUpperCase())

const invalidField = (field: string, what: string) =>
  new RegistryError(CODE.INVALID_REQUEST, `The field ${field} must be ${what}.`)
