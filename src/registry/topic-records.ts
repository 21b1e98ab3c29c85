// This file encodes and decodes the records of the `_schemas` topic, in the format that other schema registries use
// too. The order of the fields in a key matters, because compaction compares keys byte by byte.
import { isObject } from '../base/json/value.ts'
import { COMPATIBILITY_LEVELS, type CompatibilityLevel } from './config.ts'
import { type Content, contentJson, fingerprintOf, type JsonObject } from './content.ts'
import { SCHEMA_TYPES, type SchemaReference } from './formats/schema.ts'
import { type IdRange, isIdRanges } from './id-ranges.ts'
import type { ClientCounting } from './index-counting.ts'
import type { RegistryState, Settings, Version } from './state.ts'

export const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const
export type Mode = (typeof MODES)[number]

/** A record of `_schemas`. A null value is a tombstone. */
export interface TopicRecord {
  readonly key: JsonObject
  readonly value: object | null
}

/**
 * When a schema is deleted permanently, the registry saves the highest schema id so far, so that no id is ever reused.
 * The id goes into a NOOP record with this subject name. Other registry implementations ignore NOOP records.
 */
const HIGHEST_ID = 'odradek.highest.id'
/** The subject of the NOOP record that tells all nodes which ids are taken, although the topic has no schemas for them. */
const TAKEN_IDS = 'odradek.taken.ids'

/**
 * `odradekFormat: 2` in a `_schemas` record means that the schema's number literals are stored exactly as the client
 * wrote them. Without this marker, `1.0` may have become `1`.
 */
const FORMAT = 2

const schemaKey = (subject: string, version: number) => ({ keytype: 'SCHEMA', subject, version, magic: 1 })
const subjectKey = (keytype: string, subject: string | null) => ({ keytype, subject, magic: 0 })

export function newVersionRecord(
  added: Content & Pick<Version, 'subject' | 'version' | 'id' | 'guid'>,
  keepsSpelling: boolean,
  counting: ClientCounting | undefined,
): TopicRecord {
  const { subject, version, id, guid } = added
  const own = { ...(keepsSpelling && { odradekFormat: FORMAT }), ...(counting && { messageIndexes: [counting] }) }
  return {
    key: schemaKey(subject, version),
    value: { subject, version, id, guid, ...contentJson(added), deleted: false, ...own },
  }
}

/** Returns a record that overwrites the stored record of a schema version, with some fields changed. */
export const changedVersionRecord = ({ subject, version, stored }: Version, fields: JsonObject): TopicRecord => ({
  key: schemaKey(subject, version),
  value: { ...stored, ...fields },
})

export const softDeletionRecord = (version: Version): TopicRecord => changedVersionRecord(version, { deleted: true })

export const removalRecord = ({ subject, version }: Version): TopicRecord => ({
  key: schemaKey(subject, version),
  value: null,
})

/** Returns the record that soft-deletes a subject's versions up to `version`. */
export const subjectDeletionRecord = (subject: string, version: number): TopicRecord => ({
  key: subjectKey('DELETE_SUBJECT', subject),
  value: { subject, version },
})

export const configRecord = (subject: string | null, settings: Settings | null): TopicRecord => ({
  key: subjectKey('CONFIG', subject),
  value: settings,
})

export const modeRecord = (subject: string | null, mode: Mode | null): TopicRecord => ({
  key: subjectKey('MODE', subject),
  value: mode && { mode },
})

export const highestIdRecord = (id: number): TopicRecord => ({
  key: subjectKey('NOOP', HIGHEST_ID),
  value: { id },
})

export const takenIdsRecord = (ranges: readonly IdRange[]): TopicRecord => ({
  key: subjectKey('NOOP', TAKEN_IDS),
  value: { ranges },
})

/**
 * Serializes records for the `_schemas` topic. Deleting a key can take several tombstones. The same JSON key may have
 * been written with its fields in different orders, and compaction treats each variant as a separate key.
 */
export function encodeRecords(
  state: RegistryState,
  records: readonly TopicRecord[],
): { key: Buffer; value: Buffer | null }[] {
  return records.flatMap(({ key, value }): { key: Buffer; value: Buffer | null }[] => {
    const own = JSON.stringify(key)
    if (value !== null) return [{ key: Buffer.from(own), value: Buffer.from(JSON.stringify(value)) }]
    return [own, ...(state.keySpellings.get(own) ?? [])].map((spelling) => ({ key: Buffer.from(spelling), value }))
  })
}

/**
 * Applies one record of `_schemas` to the registry state. A record with an unknown key type is skipped. If the record
 * is damaged, throws without changing the state.
 */
export function replay(state: RegistryState, keyBytes: Buffer | null, valueBytes: Buffer | null): void {
  const key = objectOf(keyBytes, 'key')
  const subject = typeof key.subject === 'string' ? key.subject : null
  // The schema registry Karapace writes an empty value in place of a tombstone.
  const isDeletion = valueBytes === null || valueBytes.length === 0
  const value = () => objectOf(valueBytes, 'value')
  const noteKey = (own: JsonObject) => noteSpelling(state, JSON.stringify(own), keyBytes!.toString(), isDeletion)
  switch (key.keytype) {
    case 'SCHEMA': {
      if (subject === null) throw new Error('the key has no subject')
      const version = positive(key, 'version')
      if (isDeletion) state.remove(subject, version)
      else state.put(versionOf(subject, version, value()))
      noteKey(schemaKey(subject, version))
      break
    }
    case 'DELETE_SUBJECT':
      if (subject !== null && !isDeletion) state.softDelete(subject, positive(value(), 'version'))
      break
    case 'CONFIG':
      state.putConfig(subject, isDeletion ? undefined : settingsOf(value()))
      noteKey(subjectKey('CONFIG', subject))
      break
    case 'MODE':
      state.putMode(subject, isDeletion ? undefined : oneOf(MODES, value().mode))
      noteKey(subjectKey('MODE', subject))
      break
    case 'NOOP':
      if (subject === HIGHEST_ID && !isDeletion) state.noteId(positive(value(), 'id'))
      if (subject === TAKEN_IDS && !isDeletion) state.taken.addAll(rangesOf(value()))
  }
}

function rangesOf({ ranges }: JsonObject): IdRange[] {
  if (!isIdRanges(ranges)) throw new Error('the ranges of ids are invalid')
  return ranges
}

function noteSpelling({ keySpellings }: RegistryState, own: string, spelling: string, isDeletion: boolean): void {
  if (spelling === own) return
  const others = (keySpellings.get(own) ?? []).filter((each) => each !== spelling)
  if (isDeletion && others.length === 0) keySpellings.delete(own)
  else keySpellings.set(own, isDeletion ? others : [...others, spelling])
}

const NO_COUNTINGS: readonly ClientCounting[] = []

function versionOf(subject: string, version: number, stored: JsonObject): Version {
  const { schema, metadata, ruleSet } = stored
  const references = stored.references ?? []
  if (typeof schema !== 'string') throw new Error('the value has no schema')
  if (!Array.isArray(references) || !references.every(isReference)) throw new Error('the references are invalid')
  const content = {
    schemaType: oneOf(SCHEMA_TYPES, stored.schemaType ?? 'AVRO'),
    schema,
    references,
    metadata: isObject(metadata) ? metadata : undefined,
    ruleSet: isObject(ruleSet) ? ruleSet : undefined,
  }
  const fingerprint = fingerprintOf(content)
  const guid = typeof stored.guid === 'string' ? stored.guid : fingerprint
  const id = positive(stored, 'id')
  const origin = {
    keepsSpelling: stored.odradekFormat === FORMAT,
    isForeign: stored.guid !== fingerprint,
    countings: Array.isArray(stored.messageIndexes) ? stored.messageIndexes : NO_COUNTINGS,
  }
  return { subject, version, id, guid, fingerprint, deleted: stored.deleted === true, stored, ...origin, ...content }
}

export const isReference = (json: unknown): json is SchemaReference =>
  isObject(json) && typeof json.name === 'string' && typeof json.subject === 'string' && Number.isInteger(json.version)

/**
 * Reads the settings from a config record. Other registries also write a `subject` field and fields with null values
 * into such a record. Those fields are dropped.
 */
function settingsOf(value: JsonObject): Settings {
  const level = value.compatibilityLevel as CompatibilityLevel | null | undefined
  if (level) oneOf(COMPATIBILITY_LEVELS, level)
  return Object.fromEntries(Object.entries(value).filter(([name, set]) => set !== null && name !== 'subject'))
}

function objectOf(bytes: Buffer | null, what: string): JsonObject {
  const json: unknown = bytes && JSON.parse(bytes.toString())
  if (!isObject(json)) throw new Error(`the ${what} is no JSON object`)
  return json
}

function positive(json: JsonObject, field: string): number {
  const value = json[field] as number
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`the ${field} is no whole number above 0`)
  return value
}

function oneOf<Word>(words: readonly Word[], value: unknown): Word {
  if (!words.includes(value as Word)) throw new Error(`a field is none of ${words.join(', ')}`)
  return value as Word
}
