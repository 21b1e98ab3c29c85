// Imports a dump (a directory written by `odradek dump`) into a running cluster. The schemas are imported first, then
// the topics, and then the offsets of the groups.

import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Logger } from '../../../base/logger.ts'
import type { System } from '../../../base/ports.ts'
import { count, listed } from '../../../base/words.ts'
import { RESOURCE } from '../../../metadata/image.ts'
import { tieredTopics } from '../../../metadata/tiered-topics.ts'
import { AWAIT_LOAD } from '../../../node/client-hold.ts'
import { ConfigError, type TopicToCreate } from '../../../node/config/config-sources.ts'
import { RegistryError } from '../../../registry/errors.ts'
import { GivenIds } from '../../../registry/given-ids.ts'
import type { Client } from '../../client/client.ts'
import { alterConfigs, topicResource } from '../../client/configs.ts'
import { alterOffsets } from '../../client/group-offsets.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { checkAll } from '../../client/outcomes.ts'
import { isPassingForTopic, retrying } from '../../client/retry.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import { deleteTopics } from '../../client/topics.ts'
import { contentText, type DumpedTopic } from '../../dump/manifest.ts'
import type { Dump } from '../../dump/reader.ts'
import { applied, creationOf } from '../../local-cluster/cluster-admin.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { FillError, fillPartition } from '../../local-cluster/fill-partition.ts'
import type { ComingLoad } from '../restore.ts'
import { fittingOffsets, rewound } from './group-offsets.ts'
import { clientOf, RETRY_FOR_MS, releaseClients } from './load-client.ts'
import { type LoadPlan, LoadRecord } from './load-record.ts'
import { loadedBatches } from './loaded-batches.ts'
import { withLocalLeaders } from './local-leaders.ts'
import { hasOnlyDumpedRecords, usedPartitions } from './other-records.ts'
import { retentionToLift, topicSettings } from './topic-settings.ts'
import { Uploads } from './uploads.ts'

const PARTITIONS_AT_ONCE = 8

export interface LoadOptions {
  readonly system: System
  readonly dump: Dump
  /**
   * The broker's data directory. Set this option if the imported records must survive a restart. The records are then
   * synced to disk, and a marker file in the directory makes the broker skip the import when it next starts.
   */
  readonly dataDir?: string | undefined
  /** Runs `--restore`, which takes the dump's records of the topics in the store. */
  readonly restoring?: ((load?: ComingLoad) => Promise<void>) | undefined
  readonly logger: Logger
}

/**
 * Imports a dump (a directory written by `odradek dump`). The import is skipped if a marker file in the broker's data
 * directory shows that the dump has already been imported. Throws a ConfigError if the import is not possible.
 */
export async function loadDump(view: ClusterView, options: LoadOptions): Promise<void> {
  const { system, dump, dataDir, restoring, logger } = options
  const record = dataDir === undefined ? undefined : new LoadRecord(system.disk, dataDir, dump)
  const unfinished = record?.unfinishedPlan()
  const load = new Load(view, options)
  try {
    if (record?.isFinished && unfinished === undefined) {
      await restoring?.()
      logger.info(`the dump ${dump.dir} is not loaded again: this data directory has loaded it before`)
      load.reserveIds()
      if (record.lacksSchemas && (await load.importSchemas())) {
        await load.flush()
        record.noteSchemas(true)
        logger.info(`loaded the schemas of ${dump.dir}, which the earlier load had left out`)
      }
      return await releaseClients(view, load.client)
    }
    let planned: LoadPlan | undefined
    await restoring?.({
      dump,
      async plan({ joined, dropped, unproven }) {
        planned = { topics: await load.planTopics([...joined, ...dropped]), joined, unproven }
        await load.validate(planned.topics)
      },
      begin: () => record?.begin(planned!),
    })
    if (planned === undefined && unfinished !== undefined) {
      load.limitTo(unfinished.topics)
      await load.refuseRecordsOfClients(record!.unfinishedFile)
      logger.warn(`the last load of ${dump.dir} was interrupted, and begins again`)
    }
    if (view.brokers[0]!.isOpenToClients && dataDir !== undefined)
      logger.warn(
        `clients are served during this load, and must not use its topics and groups; ${AWAIT_LOAD}=true on all nodes of a new cluster makes them wait`,
      )
    const plan = planned ?? unfinished ?? { topics: await load.planTopics(await load.restoredEarlier()) }
    const hasSchemas = await load.importSchemas()
    record?.noteSchemas(hasSchemas)
    record?.begin(plan)
    await load.createTopics(plan.topics)
    await load.fillTopics()
    await load.commitGroups(plan)
    if (record !== undefined) await load.flush()
    record?.finish()
    await releaseClients(view, load.client)
    logger.info(`loaded ${load.contentText} from ${dump.dir}`)
    for (const warning of dump.manifest.warnings ?? []) logger.info(`odradek dump had warned: ${warning}`)
  } catch (cause) {
    if (!(cause instanceof ExpectedError || cause instanceof FillError)) throw cause
    throw new ConfigError(`The dump ${dump.dir} is not loaded: ${cause.message}`, { cause })
  } finally {
    await load.close()
  }
}

/**
 * Imports one directory written by `odradek dump`. Requests to brokers in this process are direct calls. Requests to
 * other brokers go to their inter-broker listener, with the credentials of a local broker.
 */
class Load {
  readonly #view: ClusterView
  readonly #options: LoadOptions
  readonly client: Client
  #topics: readonly DumpedTopic[]

  constructor(view: ClusterView, options: LoadOptions) {
    this.#view = view
    this.#options = options
    this.#topics = options.dump.manifest.topics
    this.client = clientOf(view, options.system)
  }

  limitTo(topics: readonly { readonly name: string }[]): void {
    const names = new Set(topics.map(({ name }) => name))
    this.#topics = this.#topics.filter(({ name }) => names.has(name))
  }

  get #names(): string[] {
    return this.#topics.map(({ name }) => name)
  }

  get contentText(): string {
    const { facts, manifest } = this.#options.dump
    const records = this.#names.reduce((sum, name) => sum + facts.get(name)!.records, 0)
    return contentText(records, manifest.groups.length, this.#registry === undefined ? 0 : manifest.schemas.length)
  }

  get #registry() {
    return this.#view.nodes()[0]!.registry
  }

  /** The names of the dump's topics that already exist in the cluster. */
  get #existing(): string[] {
    return this.#names.filter((name) => this.#view.findTopic(name) !== undefined)
  }

  #usedPartitions() {
    return retrying(this.client, () => usedPartitions(this.client, this.#existing), { forMs: RETRY_FOR_MS })
  }

  /**
   * Checks that an interrupted import of a dump can safely be repeated. Throws a ConfigError if an imported topic has
   * records that are not from the dump.
   */
  async refuseRecordsOfClients(unfinishedFile: string): Promise<void> {
    for (const used of await this.#usedPartitions()) {
      if (await hasOnlyDumpedRecords(this.client, this.#options.dump, used)) continue
      throw new ConfigError(
        `an earlier load was interrupted, and partition ${partitionKey(used)} has records that are not from the dump. ` +
          `To keep the topics as they are, remove ${unfinishedFile} and start without --load.`,
      )
    }
  }

  /**
   * Returns the settings with which to create the imported topics. Throws a ConfigError if one of these topics already
   * exists in the cluster and has ever had records.
   */
  async planTopics(leftOut: readonly string[]): Promise<TopicToCreate[]> {
    this.limitTo(this.#topics.filter(({ name }) => !leftOut.includes(name)))
    const view = this.#view
    const { logger } = this.#options
    const [used] = await this.#usedPartitions()
    if (used !== undefined)
      throw new ConfigError(
        `partition ${partitionKey(used)} has records already. Delete its topic, or use a new data directory.`,
      )
    return this.#topics.map((topic) => {
      const found = view.findTopic(topic.name)
      return topicSettings(
        topic,
        found && creationOf(found, view.image),
        view.brokers[0]!.tiering !== undefined,
        logger,
      )
    })
  }

  async validate(topics: readonly TopicToCreate[]): Promise<void> {
    const single = topics.map((topic) => ({ ...topic, replicationFactor: 1 }))
    await this.#view.brokers[0]!.createTopics(single, { validateOnly: true })
  }

  /** The dump's topics that are tiered here, if this is a restored cluster. */
  get #ofStore(): DumpedTopic[] {
    const tiered = new Set(this.#options.restoring ? tieredTopics(this.#view.image).map(({ name }) => name) : [])
    return this.#options.dump.manifest.topics.filter(({ name }) => tiered.has(name))
  }

  /** Returns the topics that a restore has brought back without this dump. Their offsets may be in use again. */
  async restoredEarlier(): Promise<string[]> {
    const { facts, manifest } = this.#options.dump
    const read = new Set(manifest.groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)))
    const used = this.#ofStore.filter(({ name }) => facts.get(name)!.records > 0 || read.has(name))
    if (used.length === 0) return this.#ofStore.map(({ name }) => name)
    const counts = used.map(({ name }) => `${name} (${count(facts.get(name)!.records, 'record')})`)
    throw new ConfigError(
      `this cluster was restored without it, so its records and group offsets cannot be joined with these topics: ${listed(counts)}. ` +
        'Give --restore and --load to an empty data directory.',
    )
  }

  /**
   * Imports the schemas and their settings. Returns false if there are schemas to import but no schema
   * registry is running.
   */
  async importSchemas(): Promise<boolean> {
    const { schemas, compatibility = [], schemaSettings, highestSchemaId: highestId = 0 } = this.#options.dump.manifest
    const settings =
      schemaSettings ?? compatibility.map(({ subject, level }) => ({ subject, config: { compatibilityLevel: level } }))
    const passes = (error: Error) => error instanceof RegistryError && error.status >= 500
    const importAll = async () => {
      await this.#registry?.importAll({ versions: schemas, settings, highestId })
      this.reserveIds()
      await this.#registry?.publishIds()
    }
    if (settings.length + this.#options.dump.schemaIds.ranges.length > 0)
      await retrying(this.client, importAll, { forMs: RETRY_FOR_MS, passes })
    if (schemas.length === 0 || this.#registry !== undefined) return true
    this.#options.logger.warn(
      'the schemas of the dump are not loaded, since no schema registry runs: add --schema-registry, or the option schemaRegistry',
    )
    return false
  }

  /** Keeps the ids of the dump from other schemas, also in a registry that only a later start turns on. */
  reserveIds(): void {
    const { system, dump, logger } = this.#options
    for (const { registry, logs } of this.#view.nodes()) {
      const ids = registry?.ids ?? new GivenIds(system.disk, logs.dirs, logger)
      ids.add({ taken: dump.schemaIds.ranges })
    }
  }

  /**
   * Creates the topics. A topic that already exists is deleted first. That is safe, because earlier checks have shown
   * that the topic is empty, or holds only records from an interrupted import of the same files.
   */
  async createTopics(topics: readonly TopicToCreate[]): Promise<void> {
    const view = this.#view
    const existing = this.#existing
    if (existing.length > 0) checkAll(await deleteTopics(this.client, existing))
    await applied(view, (image) => !existing.some((name) => image.topics.byName.has(name)))
    await view.brokers[0]!.awaitReplicasOf(topics)
    await view.brokers[0]!.createTopics(topics)
    await applied(view, (image) => this.#names.every((name) => image.topics.byName.has(name)))
  }

  async fillTopics(): Promise<void> {
    const view = this.#view
    const { dump, system } = this.#options
    const uploads = new Uploads(view, system.timers, dump, PARTITIONS_AT_ONCE)
    const waiting = this.#topics.flatMap((topic) =>
      topic.partitions.flatMap(({ startOffset, endOffset }, partition) =>
        endOffset === 0
          ? []
          : {
              topic: topic.name,
              partition,
              startOffset,
              chunks: uploads.paced(topic.name, partition, loadedBatches(dump, topic, partition)),
            },
      ),
    )
    const fillWaiting = async () => {
      for (let stored = waiting.pop(); stored !== undefined; stored = waiting.pop()) {
        await fillPartition(view, stored)
      }
    }
    await withLocalLeaders(view, this.client, this.#names, async () => {
      await this.#liftRetention()
      const workers = Array.from({ length: PARTITIONS_AT_ONCE }, () => fillWaiting().finally(() => waiting.splice(0)))
      for (const outcome of await Promise.allSettled(workers)) if (outcome.status === 'rejected') throw outcome.reason
    })
  }

  /**
   * Keeps retention from deleting the imported records right away. If the records exceed a topic's retention limit,
   * that limit is set to -1 (unlimited).
   */
  async #liftRetention(): Promise<void> {
    const view = this.#view
    const { system, dump, logger } = this.#options
    for (const name of this.#names) {
      const facts = dump.facts.get(name)!
      const { config } = (await view.leaderOf(name, 0)).partition
      const keys = retentionToLift(config, facts, system.clock.wallMs())
      if (keys.length === 0) continue
      const configs = keys.map((key) => ({ name: key, value: '-1' }))
      checkAll(await alterConfigs(this.client, [{ ...topicResource(name), configs }]))
      await applied(view, (image) => keys.every((key) => image.configs.of(RESOURCE.TOPIC, name).get(key) === '-1'))
      const limits = keys.map((key) => `${key}=${config[key]}`)
      logger.warn(
        `topic ${name} is loaded with ${keys.map((key) => `${key}=-1`).join(' and ')}, because ${limits.join(' and ')} ` +
          `would remove records of the dump; to restore that limit, run: ${this.client.commands.configureTopic(name, limits)}`,
      )
    }
  }

  /** `joined` is not known if the restore was an earlier one, or that of an earlier release. */
  async commitGroups({ joined, unproven = [] }: LoadPlan): Promise<void> {
    const { client } = this
    const { dump, restoring, logger } = this.#options
    const isSame = ({ name, id }: DumpedTopic) => id === undefined || id === this.#view.topic(name).id
    const topics = [...new Set([...this.#names, ...(joined ?? this.#ofStore.filter(isSame).map(({ name }) => name))])]
    const fitted = (restoring ?? joined) && (await fittingOffsets(client, topics, logger))
    for (const dumped of dump.manifest.groups) {
      const group = fitted ? fitted(rewound(dumped, unproven, logger)) : dumped
      if (group.offsets.length === 0) continue
      const commit = async () => alterOffsets(await client.coordinator(group.groupId), group, group.offsets)
      await retrying(client, commit, { forMs: RETRY_FOR_MS, passes: isPassingForTopic })
    }
  }

  /**
   * Flushes this process's replicas of the records, the group offsets and the schemas. Otherwise a power failure could
   * lose them after the import is marked as finished, and the restarted broker would not import them again.
   */
  async flush(): Promise<void> {
    const isLoaded = (name: string) => this.#options.dump.facts.has(name) || isInternal({ name, isInternal: false })
    const logs = this.#view.nodes().flatMap((node) => [...node.logs.all()].filter(({ topic }) => isLoaded(topic)))
    while (logs.length > 0)
      await Promise.all(logs.splice(-PARTITIONS_AT_ONCE).flatMap((log) => [log.flush(), log.logStartSaved]))
  }

  close(): Promise<void> {
    return this.client.close()
  }
}
