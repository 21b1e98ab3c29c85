import type { BatchView } from '../../../../protocol/records/batch.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import { ObjectStoreError } from '../../../base/object-store.ts'
import { SCHEMAS_TOPIC } from '../../../registry/config.ts'
import type { ImportedVersion } from '../../../registry/import.ts'
import type { RegistryClient } from '../../../registry/records/registry-client.ts'
import type { RegistryState } from '../../../registry/state.ts'
import { isUrl } from '../../../tiered/store/config.ts'
import type { Client } from '../../client/client.ts'
import { ISOLATION, OFFSET_OF, offsetsAt } from '../../client/offsets.ts'
import { retrying } from '../../client/retry.ts'
import { findLeaders, partitionKey } from '../../client/topic-partitions.ts'
import { BucketWriter } from '../bucket-writer.ts'
import { contentText, type DumpContent, DumpError } from '../manifest.ts'
import { openBucket } from '../open-bucket.ts'
import { asDumpError } from '../source.ts'
import { type DumpOutput, DumpWriter } from '../writer.ts'
import { readPartitions } from './copy.ts'
import { fitGroups } from './group-positions.ts'
import { accessRulesLeftOut, cannotRead, recordsLeftOut, someOf } from './omissions.ts'
import { PartitionCopy } from './partition-copy.ts'
import { type PlannedTopic, planDump, type Selection } from './plan.ts'
import { EndSearch, SEARCH_BYTES } from './ranges.ts'
import { readSettings } from './registry-settings.ts'
import { allSubjects, isOutage, NamedSchemas, readSchemas } from './schemas.ts'
import { readSchemasTopic } from './schemas-topic.ts'
import { storedSettings, storedVersions } from './stored-schemas.ts'

const PROGRESS_MS = 200
/** How often the end of a compacted partition may move before the dump gives up. */
const MAX_EXTENSIONS = 20

export interface DumpOptions {
  readonly selection: Selection
  readonly bytesPerSecond: number
  /** If true, `odradek dump` finishes only after the files that it has written are synced to the disk. */
  readonly sync: boolean
  /** The schema registry from which schemas are copied. If it is undefined, they come from the topic `_schemas`. */
  readonly registry: RegistryClient | undefined
  onProgress(text: string): void
  /** Called for everything that the dump leaves out. */
  onWarning(text: string): void
}

/**
 * Copies a cluster's data into a directory or a bucket, and returns a summary line with the numbers of records, groups
 * and schemas. If the copying fails, the files written so far are removed.
 */
export async function takeDump(client: Client, output: string, options: DumpOptions): Promise<string> {
  if (isUrl(output)) return dumpToBucket(client, output, options).catch(asDumpError)
  const writer = new DumpWriter(output)
  try {
    return await new DumpRun(client, writer, options).run()
  } catch (error) {
    writer.discard()
    throw error
  }
}

async function dumpToBucket(client: Client, address: string, options: DumpOptions): Promise<string> {
  const store = await openBucket(address)
  const passes = (error: Error) => error instanceof ObjectStoreError && error.code === 'unavailable'
  const writer = new BucketWriter(store, (step) => retrying(client, step, { passes }))
  try {
    await writer.begin()
    return await new DumpRun(client, writer, options).run()
  } catch (error) {
    const warning = await writer.discard((left) => options.onProgress(`the dump has failed; removing ${left} objects`))
    if (warning !== undefined) options.onWarning(warning)
    throw error
  } finally {
    store.close()
  }
}

class DumpRun {
  readonly #client: Client
  readonly #writer: DumpOutput
  readonly #options: DumpOptions
  readonly #takesAll: boolean
  readonly #hasUntil: boolean
  readonly #hasSettings: boolean
  readonly #hasContexts: boolean
  /** The schemas that the copied records name. It is undefined if the dump takes all schemas, or none. */
  #named: NamedSchemas | undefined
  readonly #warnings = new Set<string>()
  #copies: readonly PartitionCopy[] = []
  #records = 0
  #bytes = 0
  #shownMs = 0

  constructor(client: Client, writer: DumpOutput, options: DumpOptions) {
    const { selection } = options
    this.#client = client
    this.#writer = writer
    this.#options = options
    this.#takesAll = selection.topics.length + selection.groups.length === 0
    this.#hasUntil = selection.untilMs !== undefined
    this.#hasSettings = !selection.without.includes('schema-settings')
    this.#hasContexts = !selection.without.includes('schema-contexts')
  }

  async run(): Promise<string> {
    const client = this.#client
    const { selection, registry, sync, onProgress } = this.#options
    const createdAt = new Date().toISOString()
    // Send a trial request to the schema registry before reading any records, so that a wrong address or wrong
    // credentials are reported at once.
    await registry?.get('/schemas/types')
    const plan = await retrying(client, () => planDump(client, selection))
    const readsTopic = registry === undefined && !selection.without.includes('schemas')
    // The topic is read now to fail early, and again at the end for the schemas of all copied records.
    const hasSchemas = readsTopic ? (await this.#storedState()).highestId > 0 : registry !== undefined
    if (hasSchemas && !this.#takesAll) this.#named = new NamedSchemas()
    if (registry !== undefined)
      await retrying(client, () => this.#failEarly(registry, plan.topics), { passes: isOutage })
    const notes = await retrying(client, async () => [
      ...plan.notes,
      ...(this.#takesAll ? await accessRulesLeftOut(client) : []),
    ])
    for (const note of notes) this.#warn(note)
    const topics = await this.#copyTopics(plan.topics)
    const skipped = new Set(plan.topics.flatMap(({ name, isSkipped }) => (isSkipped ? name : [])))
    const groups = fitGroups(plan.groups, this.#copies, this.#hasUntil, this.#warn, skipped)
    const ofRegistry =
      registry === undefined
        ? readsTopic
          ? await this.#readTopic(plan.topics)
          : { schemas: [] }
        : await retrying(client, () => this.#readRegistry(registry, plan.topics), { passes: isOutage })
    await this.#writer.finish({ createdAt, topics, groups, ...ofRegistry, warnings: [...this.#warnings] })
    if (sync && this.#writer.sync) {
      onProgress('syncing files')
      this.#writer.sync()
    }
    return contentText(this.#records, groups.length, ofRegistry.schemas.length)
  }

  readonly #warn = (text: string): void => {
    if (this.#warnings.has(text)) return
    this.#warnings.add(text)
    this.#options.onWarning(text)
  }

  async #copyTopics(topics: readonly PlannedTopic[]): Promise<DumpContent['topics']> {
    const byTopic = topics.map(({ name, ranges, isCompacted = true }) =>
      ranges.map((range) => {
        const files = this.#writer.partition(name, range.partition)
        return new PartitionCopy(range, files, { isCompacted, onWritten: this.#onWritten })
      }),
    )
    this.#copies = byTopic.flat()
    if (this.#hasUntil) await this.#searchEnds(topics)
    await readPartitions(this.#client, this.#copies, this.#options.bytesPerSecond)
    if (!this.#hasUntil) await this.#overtakeCompaction()
    await this.#refuseReplaced(topics)
    return topics.map((topic, at) => {
      for (const note of recordsLeftOut(topic, byTopic[at]!, this.#hasUntil)) this.#warn(note)
      const { name, topicId: id, configs, isSkipped } = topic
      return {
        name,
        ...(id !== ZERO_UUID && { id }),
        ...(isSkipped && { followsUploads: true }),
        configs,
        partitions: byTopic[at]!.map((copy) => copy.finish()),
      }
    })
  }

  async #searchEnds(topics: readonly PlannedTopic[]): Promise<void> {
    const { selection, bytesPerSecond, onProgress } = this.#options
    onProgress('searching for the last records before --until')
    const searches = topics.flatMap(({ ranges }) => ranges.map((range) => new EndSearch(range, selection)))
    await readPartitions(this.#client, searches, bytesPerSecond)
    for (const [at, { foundEnd }] of searches.entries()) this.#copies[at]!.extendTo(foundEnd)
    const unread = searches.filter(({ hasGivenUp }) => hasGivenUp).map((one) => `${partitionKey(one)}@${one.end}`)
    if (unread.length > 0)
      this.#warn(
        `the search for records before --until ended after ${SEARCH_BYTES / 2 ** 20} MiB without one, ` +
          `so any that were written much later are left out: it did not read on from ${someOf(unread)}`,
      )
  }

  /**
   * Compaction removes a value when its key gets a newer one, which may lie behind the end of the copy. So a copy that
   * has met a gap continues to the partition's current end, until it has read such a stretch without a gap.
   */
  async #overtakeCompaction(): Promise<void> {
    const client = this.#client
    for (let extensions = 0; ; extensions++) {
      const behind = this.#copies.filter(({ mayLackKeys }) => mayLackKeys)
      if (behind.length === 0) return
      if (extensions === MAX_EXTENSIONS)
        throw new DumpError(
          `${partitionKey(behind[0]!)} is compacted faster than it is read, so the dump would lack keys: ` +
            `raise --rate, or the topic's min.compaction.lag.ms.`,
        )
      const ends = await retrying(client, async () => {
        const leaderIdOf = await findLeaders(client, behind)
        const led = behind.map((copy) => ({ ...copy, leaderId: leaderIdOf(copy) }))
        return offsetsAt(client, led, OFFSET_OF.LATEST, ISOLATION.READ_COMMITTED)
      })
      for (const copy of behind) copy.extendTo(ends.get(partitionKey(copy))!.offset)
      await readPartitions(client, behind, this.#options.bytesPerSecond)
    }
  }

  /** The records are fetched by topic name, so those of a new topic with the same name would get in unnoticed. */
  async #refuseReplaced(planned: readonly PlannedTopic[]): Promise<void> {
    const ids = new Map(planned.map(({ name, topicId }) => [name, topicId]))
    const topics = await retrying(this.#client, () => this.#client.topics(null))
    const replaced = topics.find(({ name, topicId }) => ids.has(name) && ids.get(name) !== topicId)
    if (replaced !== undefined)
      throw new DumpError(`Topic ${replaced.name} was deleted and created again during the dump.`)
  }

  readonly #onWritten = (written: readonly BatchView[]): void => {
    for (const batch of written) {
      if (!batch.isControl) this.#records += batch.recordCount
      this.#bytes += batch.sizeInBytes
      this.#named?.scan(batch)
    }
    if (performance.now() - this.#shownMs < PROGRESS_MS) return
    this.#shownMs = performance.now()
    const offsetsTo = (field: 'offset' | 'end') => this.#copies.reduce((sum, copy) => sum + copy[field] - copy.start, 0)
    const percent = Math.floor((100 * offsetsTo('offset')) / offsetsTo('end'))
    const mib = (this.#bytes / 2 ** 20).toFixed(1)
    this.#options.onProgress(`${percent} %, ${this.#records.toLocaleString('en-US')} records, ${mib} MiB`)
  }

  /** Meets the usual refusals before any record is copied. */
  async #failEarly(registry: RegistryClient, topics: readonly PlannedTopic[]): Promise<void> {
    if (this.#takesAll) await this.#readUnlisted(Math.min((await allSubjects(registry, 'schemas')).length, 1))
    else if (this.#hasContexts) await allSubjects(registry, 'schema-contexts')
    await readSettings(registry, this.#subjectsOf([], topics.slice(0, 1), undefined))
  }

  async #readRegistry(registry: RegistryClient, topics: readonly PlannedTopic[]) {
    this.#options.onProgress('reading schemas')
    const schemas = await readSchemas(registry, this.#named?.names, this.#hasContexts, this.#warn)
    const highestListed = schemas.at(-1)?.id ?? 0
    const stored = await this.#readUnlisted(highestListed)
    const settings = await readSettings(registry, this.#subjectsOf(schemas, topics, stored))
    return { schemas, schemaSettings: settings, highestSchemaId: Math.max(highestListed, stored?.highestId ?? 0) }
  }

  async #readTopic(topics: readonly PlannedTopic[]) {
    const state = await this.#storedState()
    const schemas = storedVersions(state, this.#named?.names, this.#hasContexts)
    const subjects = this.#subjectsOf(schemas, topics, state)
    return { schemas, schemaSettings: storedSettings(state, subjects), highestSchemaId: state.highestId }
  }

  async #storedState(): Promise<RegistryState> {
    const stored = await readSchemasTopic(this.#client, this.#options.bytesPerSecond)
    const way = 'name the registry with --schema-registry URL'
    if (stored === undefined)
      throw cannotRead('schemas', `this user may not read the topic ${SCHEMAS_TOPIC}`, `allow Read on it, ${way}`)
    if (stored.unreadableRecords > 0)
      throw cannotRead('schemas', `${SCHEMAS_TOPIC} has records that cannot be parsed`, way)
    return stored.state
  }

  /** Returns the subjects whose settings the dump takes. Null stands for the whole registry. */
  #subjectsOf(schemas: readonly ImportedVersion[], topics: readonly PlannedTopic[], stored: RegistryState | undefined) {
    if (!this.#hasSettings) return []
    return [
      ...(this.#takesAll ? [null] : []),
      ...schemas.flatMap((version) => [version, ...version.references].map(({ subject }) => subject)),
      ...topics.flatMap(({ name }) => [`${name}-key`, `${name}-value`]),
      ...(stored && this.#takesAll ? [...stored.configs.keys(), ...stored.modes.keys()] : []),
    ]
  }

  /** Reads what the REST API does not list: deleted ids, and the settings of subjects without versions, such as aliases. */
  async #readUnlisted(highestListed: number): Promise<RegistryState | undefined> {
    const stored = await readSchemasTopic(this.#client, this.#options.bytesPerSecond)
    if (!this.#takesAll || !this.#hasSettings) return stored?.state
    const lacking = (problem: string, remedy: string) =>
      cannotRead(
        'schema-settings',
        `only the topic ${SCHEMAS_TOPIC} lists all aliases and configs, and ${problem}`,
        remedy,
      )
    const named = 'name the topics with --topic'
    if (stored === undefined) throw lacking('this user may not read it', `allow Read on it, ${named}`)
    if (stored.state.highestId < highestListed) throw lacking('this registry keeps its state elsewhere', named)
    if (stored.unreadableRecords > 0) throw lacking('it has records that cannot be parsed', named)
    return stored.state
  }
}
