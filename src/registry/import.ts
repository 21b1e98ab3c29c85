// This file imports schema versions from another registry, and keeps their ids. The schemas are trusted, so they are
// neither parsed nor checked for compatibility. The same goes for schemas that another registry writes directly to
// `_schemas`.
import { type Content, fingerprintOf } from './content.ts'
import { notPermitted } from './errors.ts'
import type { IndexCounting } from './formats/schema.ts'
import type { GivenIds } from './given-ids.ts'
import { contextOf, memoryOfVersion, type RegistryState, type Settings } from './state.ts'
import type { Store } from './store.ts'
import {
  configRecord,
  highestIdRecord,
  type Mode,
  modeRecord,
  newVersionRecord,
  type TopicRecord,
} from './topic-records.ts'

/**
 * Imported versions are written to the `_schemas` topic in batches. A batch is full once its schema texts total at
 * least this many characters.
 */
const CHARACTERS_PER_WRITE = 256 * 1024
const RECORDS_PER_WRITE = 500

export interface ImportedVersion extends Content {
  readonly subject: string
  readonly version: number
  readonly id: number
  /** The GUID of the schema, if the other registry has GUIDs. */
  readonly guid?: string | undefined
  /**
   * True for a version that is soft-deleted. Kafka records and other schemas may still refer to the schema of such a
   * version.
   */
  readonly deleted: boolean
  /** How the clients of a Protobuf schema number its message types, if the other registry knows that. */
  readonly messageIndexes?: IndexCounting | undefined
}

export interface ImportedSettings {
  /** The subject that has these settings, or null for the whole registry. */
  readonly subject: string | null
  readonly config?: Settings
  readonly mode?: Mode
}

export interface ImportedRegistry {
  readonly versions: readonly ImportedVersion[]
  readonly settings: readonly ImportedSettings[]
  /** The highest id that the other registry has assigned, even if its schema is deleted. */
  readonly highestId: number
}

/** Adds what the registry lacks, so it can be repeated. A setting that is already set is not overwritten. */
export async function importRegistry(store: Store, { versions, settings, highestId }: ImportedRegistry): Promise<void> {
  await importVersions(store, versions)
  const write = (recordsOf: (state: RegistryState) => TopicRecord[]) =>
    store.write((state) => ({ records: recordsOf(state), result: undefined }))
  if (highestId > 0) await write((state) => (highestId > state.highestId ? [highestIdRecord(highestId)] : []))
  for (const part of inWrites(settings, (one) => JSON.stringify(one).length))
    await write((state) => part.flatMap((one) => settingsRecords(state, one)))
}

function settingsRecords({ configs, modes }: RegistryState, { subject, config = {}, mode }: ImportedSettings) {
  const own = configs.get(subject) ?? {}
  return [
    ...(Object.keys(config).some((key) => !(key in own)) ? [configRecord(subject, { ...config, ...own })] : []),
    ...(mode !== undefined && !modes.has(subject) ? [modeRecord(subject, mode)] : []),
  ]
}

function* inWrites<Item>(items: readonly Item[], charactersOf: (item: Item) => number): Generator<Item[]> {
  for (let from = 0; from < items.length;) {
    const part: Item[] = []
    for (let size = 0; from < items.length && size < CHARACTERS_PER_WRITE && part.length < RECORDS_PER_WRITE;) {
      size += charactersOf(items[from]!)
      part.push(items[from++]!)
    }
    yield part
  }
}

/**
 * Adds the versions that the registry lacks. Throws a RegistryError, without writing anything, if an id or a version
 * number is already used by another schema.
 */
async function importVersions(store: Store, versions: readonly ImportedVersion[]): Promise<void> {
  await store.read((state) => void missingOf(state, store.ids, versions))
  for (const part of inWrites(versions, ({ schema }) => schema.length)) {
    await store.write((state, ids) => ({ records: missingOf(state, ids, part).map(recordOf), result: undefined }))
  }
}

/**
 * Returns the versions that the registry does not have yet. Throws if an id or version number is already used by
 * another schema, or if the registry would exceed its size limit.
 */
function missingOf(state: RegistryState, ids: GivenIds, versions: readonly ImportedVersion[]): ImportedVersion[] {
  const missing = versions.filter((imported) => {
    const { subject, version, id } = imported
    const owner = state.byId(id, subject)
    if (owner && contextOf(owner.subject) === contextOf(subject) && owner.fingerprint !== fingerprintOf(imported))
      throw notPermitted(
        `The id ${id} belongs to another schema: version ${owner.version} of subject ${owner.subject}.`,
      )
    if (!owner) ids.checkImport(id, subject, fingerprintOf(imported))
    const taken = state.find(subject, version, true)
    if (taken && taken.id !== id)
      throw notPermitted(`Version ${version} of subject ${subject} exists with the id ${taken.id}.`)
    return taken === undefined
  })
  state.checkRoom(missing.reduce((sum, imported) => sum + memoryOfVersion(imported), 0))
  return missing
}

function recordOf(imported: ImportedVersion): TopicRecord {
  const { guid, deleted, messageIndexes } = imported
  const fingerprint = fingerprintOf(imported)
  // Other registries may round the numbers in a schema, such as default values. So only a schema exported from Odradek
  // is marked as having exact numbers. Odradek's schemas have their fingerprint as their GUID.
  const { key, value } = newVersionRecord({ ...imported, guid: fingerprint }, guid === fingerprint, messageIndexes)
  // The imported version keeps its original GUID.
  return { key, value: { ...value, guid, deleted } }
}
