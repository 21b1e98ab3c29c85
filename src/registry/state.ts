import type { CompatibilityLevel } from './config.ts'
import type { Content, JsonObject } from './content.ts'
import { CODE, RegistryError, subjectNotFound } from './errors.ts'
import { INDEX_COUNTINGS, type IndexCounting, type SchemaReference } from './formats/schema.ts'
import { IdRanges } from './id-ranges.ts'
import type { ClientCounting } from './index-counting.ts'
import { memoryOf } from './memory.ts'
import type { Mode } from './topic-records.ts'

export interface Version extends Content {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly guid: string
  /**
   * A hash of the schema's content. It equals the schema's `guid` if Odradek registered this version, but may differ if
   * another registry implementation did.
   */
  readonly fingerprint: string
  /**
   * True if another registry implementation wrote this version to `_schemas`. That registry may have changed the
   * client's schema text, for example by reordering Protobuf fields.
   */
  readonly isForeign: boolean
  /**
   * True if the numbers in the stored schema text are spelled exactly as the client sent them. If false, the registry
   * that stored this version may have rounded the numbers. See `roundedText`.
   */
  readonly keepsSpelling: boolean
  /**
   * A Protobuf record identifies its message type by number, but client libraries number nested types differently. This
   * field lists the numbering conventions of the clients that have registered or looked up this version. The list stays
   * empty if all conventions give the same numbers for this schema.
   */
  readonly countings: readonly ClientCounting[]
  /**
   * A Protobuf record identifies its message type by number, but client libraries number the types differently. This is
   * the numbering used by the clients of this schema id. Undefined if the numbering is unknown or the clients disagree.
   */
  messageIndexes?: IndexCounting | undefined
  /** True if this version has been soft-deleted. */
  deleted: boolean
  /**
   * The complete value of this version's record in `_schemas`, including any fields that only other registries
   * understand.
   */
  readonly stored: JsonObject
}

/** The config of a subject or of the registry. */
export interface Settings {
  readonly compatibilityLevel?: CompatibilityLevel
  readonly normalize?: boolean
  /** The subject to which requests for this subject are redirected. */
  readonly alias?: string
  /**
   * The name of a metadata property that limits compatibility checks. For example, if this is `major`, a new schema is
   * checked only against versions whose metadata has the same `major` value.
   */
  readonly compatibilityGroup?: string
  readonly defaultMetadata?: JsonObject
  readonly overrideMetadata?: JsonObject
  readonly defaultRuleSet?: JsonObject
  readonly overrideRuleSet?: JsonObject
}

export type VersionName = number | 'latest'

/** A lookup table that maps each key to a set of schema versions. */
class Index<Key> {
  readonly #sets = new Map<Key, Set<Version>>()

  add(key: Key, version: Version): void {
    this.#sets.set(key, (this.#sets.get(key) ?? new Set<Version>()).add(version))
  }

  delete(key: Key, version: Version): void {
    const set = this.#sets.get(key)
    if (set?.delete(version) && set.size === 0) this.#sets.delete(key)
  }

  all(key: Key): Version[] {
    return [...(this.#sets.get(key) ?? [])]
  }

  find(key: Key, fits: (version: Version) => boolean = () => true): Version | undefined {
    for (const version of this.#sets.get(key) ?? []) if (fits(version)) return version
    return undefined
  }
}

/**
 * Returns the schema context (namespace) of a subject: `.context` for the subject `:.context:name`, and `.` for a
 * subject without such a prefix.
 */
export const contextOf = (subject: string): string => /^:(\.[^:]*):/.exec(subject)?.[1] ?? '.'

const inContextOf = (subject: string) => (version: Version) => contextOf(version.subject) === contextOf(subject)

const placeOf = ({ subject, version }: Omit<SchemaReference, 'name'>): string => `${version} ${subject}`

/**
 * The fixed amount of heap memory that each schema version takes in addition to its stored record. This overhead covers
 * the version's other fields and index entries.
 */
const BYTES_PER_VERSION = 1024

/** Estimates how much memory a schema version takes, given the parsed value of its record in `_schemas`. */
export const memoryOfVersion = (stored: object): number => BYTES_PER_VERSION + memoryOf(stored)

/**
 * Estimates the memory that a subject's config or mode takes. The global setting is not counted, since there is only
 * one.
 */
export const memoryOfSetting = (subject: string | null, setting: Settings | Mode | undefined): number =>
  subject === null || setting === undefined ? 0 : memoryOf([subject, setting])

/** The settings of the node that affect how the registry handles a request. */
export interface StateOptions {
  readonly defaultLevel: CompatibilityLevel
  maxBytes(): number
}

/**
 * The subjects, versions and settings that the records of `_schemas` describe. This state changes only when a record is
 * replayed.
 */
export class RegistryState {
  /** The configs by subject. The key null stands for the whole registry. */
  readonly configs = new Map<string | null, Settings>()
  readonly modes = new Map<string | null, Mode>()
  /**
   * The alternative spellings of each record key in `_schemas`. The keys are JSON, so another registry may have written
   * the same key with a different field order. Compaction compares bytes, so each spelling needs its own tombstone.
   */
  readonly keySpellings = new Map<string, readonly string[]>()
  /** The ids that no new schema gets: all up to the highest that was ever assigned, and those that records carry. */
  readonly taken = new IdRanges()
  /** The ids of permanently deleted versions, until compaction removes their records. */
  readonly removed = new IdRanges()
  /**
   * The versions of each subject in ascending order, including soft-deleted versions. A subject without versions has no
   * entry.
   */
  readonly #subjects = new Map<string, Version[]>()
  readonly #ids = new Index<number>()
  readonly #guids = new Index<string>()
  readonly #fingerprints = new Index<string>()
  readonly #referrers = new Index<string>()
  readonly #options: StateOptions
  #heldBytes = 0

  constructor(options: StateOptions) {
    this.#options = options
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  /**
   * Checks, before a change is written to `_schemas`, that the state will stay within
   * `odradek.schema.registry.max.bytes`. Replayed records are not checked, so a `_schemas` topic that already exceeds
   * this limit can still be loaded.
   *
   * @throws RegistryError if the state would grow beyond its limit
   */
  checkRoom(addedBytes: number): void {
    const maxBytes = this.#options.maxBytes()
    if (addedBytes <= 0 || this.#heldBytes + addedBytes <= maxBytes) return
    throw new RegistryError(
      CODE.TOO_LARGE,
      `The schema registry is full: it holds ${this.#heldBytes} bytes, the change needs ${addedBytes} more, and ` +
        `odradek.schema.registry.max.bytes is ${maxBytes}. Delete subjects permanently, or raise that limit. ` +
        'Its default is lower on a node that is short of memory.',
    )
  }

  /** Sets a config, or deletes it if `settings` is undefined. */
  putConfig(subject: string | null, settings: Settings | undefined): void {
    this.#putSetting(this.configs, subject, settings)
  }

  /** Sets a mode, or deletes it if `mode` is undefined. */
  putMode(subject: string | null, mode: Mode | undefined): void {
    this.#putSetting(this.modes, subject, mode)
  }

  #putSetting<T extends Settings | Mode>(all: Map<string | null, T>, subject: string | null, value: T | undefined) {
    this.#heldBytes += memoryOfSetting(subject, value) - memoryOfSetting(subject, all.get(subject))
    if (value === undefined) all.delete(subject)
    else all.set(subject, value)
  }

  /** All ids up to this one are taken, even if their schemas have since been deleted. */
  get highestId(): number {
    return this.taken.firstFree - 1
  }

  noteId(id: number): void {
    this.taken.add(1, id)
  }

  put(version: Version): void {
    const versions = this.#subjects.getOrInsertComputed(version.subject, () => [])
    const at = positionOf(versions, version.version)
    const replaced = versions[at]?.version === version.version ? versions[at] : undefined
    if (replaced) this.#index('delete', replaced)
    versions.splice(at, replaced ? 1 : 0, version)
    this.#index('add', version)
    this.noteId(version.id)
    if (version.schemaType === 'PROTOBUF') this.#shareCountings(version)
  }

  #shareCountings(version: Version): void {
    if (version.countings.length === 0) {
      version.messageIndexes = this.byId(version.id, version.subject)?.messageIndexes
      return
    }
    const uses = this.usesOf(version, true)
    const all = new Set(uses.flatMap(({ countings }) => countings))
    for (const use of uses)
      use.messageIndexes = all.size === 1 ? INDEX_COUNTINGS.find((each) => all.has(each)) : undefined
  }

  remove(subject: string, number: number): void {
    const versions = this.#subjects.get(subject) ?? []
    const at = positionOf(versions, number)
    if (versions[at]?.version !== number) return
    this.removed.add(versions[at].id)
    this.#index('delete', versions.splice(at, 1)[0]!)
    if (versions.length === 0) this.#subjects.delete(subject)
  }

  softDelete(subject: string, upTo: number): void {
    for (const version of this.#subjects.get(subject) ?? []) version.deleted ||= version.version <= upTo
  }

  #index(change: 'add' | 'delete', version: Version): void {
    this.#heldBytes += (change === 'add' ? 1 : -1) * memoryOfVersion(version.stored)
    this.#ids[change](version.id, version)
    this.#guids[change](version.guid, version)
    this.#fingerprints[change](version.fingerprint, version)
    for (const reference of version.references) this.#referrers[change](placeOf(reference), version)
  }

  /** Returns the subjects in alphabetical order. */
  subjects(withDeleted = false): string[] {
    return [...this.#subjects.keys()].filter((subject) => this.find(subject, 'latest', withDeleted)).sort()
  }

  versionsOf(subject: string, withDeleted = false): Version[] {
    return (this.#subjects.get(subject) ?? []).filter(({ deleted }) => withDeleted || !deleted)
  }

  find(subject: string, name: VersionName, withDeleted = false): Version | undefined {
    const versions = this.#subjects.get(subject) ?? []
    if (name === 'latest') return versions.findLast(({ deleted }) => withDeleted || !deleted)
    const found = versions[positionOf(versions, name)]
    return found?.version === name && (withDeleted || !found.deleted) ? found : undefined
  }

  /**
   * Returns a version of a subject. If it does not exist, throws a RegistryError that says whether the whole subject or
   * only the version is missing.
   */
  get(subject: string, name: VersionName, withDeleted = false): Version {
    const found = this.find(subject, name, withDeleted)
    if (found !== undefined) return found
    if (this.find(subject, 'latest', withDeleted) === undefined) throw subjectNotFound(subject)
    throw new RegistryError(CODE.VERSION_NOT_FOUND, `Version ${name} not found.`)
  }

  /**
   * Finds a schema version by schema id. If another registry product wrote the data, the same id can mean different
   * schemas in different contexts (namespaces). So the context of `subject` is searched first.
   */
  byId(id: number, subject = ''): Version | undefined {
    return this.#ids.find(id, inContextOf(subject)) ?? this.#ids.find(id)
  }

  byGuid(guid: string): Version | undefined {
    return this.#guids.find(guid.toLowerCase())
  }

  /**
   * Finds a registered schema version by its content hash. Only the schema context (namespace) of `subject` is
   * searched.
   */
  byFingerprint(fingerprint: string, subject: string): Version | undefined {
    return this.#fingerprints.find(fingerprint, inContextOf(subject))
  }

  /** Returns all versions, under any subject, that have the same schema id and schema context as the given version. */
  usesOf({ id, subject }: Version, withDeleted = false): Version[] {
    return this.#ids
      .all(id)
      .filter(inContextOf(subject))
      .filter(({ deleted }) => withDeleted || !deleted)
  }

  referrersOf(version: Version, withDeleted = false): Version[] {
    return this.#referrers.all(placeOf(version)).filter(({ deleted }) => withDeleted || !deleted)
  }

  /** Returns the config that applies to a subject, taking the global config into account. */
  settingsOf(subject: string | null): Settings & { readonly compatibilityLevel: CompatibilityLevel } {
    return { compatibilityLevel: this.#options.defaultLevel, ...this.configs.get(null), ...this.configs.get(subject) }
  }

  /** Returns the mode that applies to a subject, taking the global mode into account. */
  modeOf(subject: string | null): Mode {
    const global = this.modes.get(null) ?? 'READWRITE'
    return global === 'READONLY_OVERRIDE' ? global : (this.modes.get(subject) ?? global)
  }

  /**
   * Turns the subject name `:.:orders` into `orders`. The prefix `:.:` stands for the registry's default context
   * (namespace). If a subject really is stored under the prefixed name, the name is returned unchanged.
   */
  unqualified(subject: string): string {
    const isStored = this.#subjects.has(subject) || this.configs.has(subject) || this.modes.has(subject)
    return isStored ? subject : subject.replace(/^:\.:(?=.)/, '')
  }

  /** Resolves a subject name from a request. An alias resolves to the subject that it points to. */
  resolve(name: string): string {
    const subject = this.unqualified(name)
    return this.unqualified(this.configs.get(subject)?.alias || subject)
  }
}

/** Returns the index of the first version whose version number is at least `number`. */
function positionOf(versions: readonly Version[], number: number): number {
  let low = 0
  for (let high = versions.length; low < high;) {
    const middle = (low + high) >>> 1
    if (versions[middle]!.version < number) low = middle + 1
    else high = middle
  }
  return low
}
