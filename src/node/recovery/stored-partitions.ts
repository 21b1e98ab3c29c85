import { dirname } from 'node:path'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { System } from '../../base/ports.ts'
import type { LogManager } from '../../log/dirs/log-manager.ts'
import type { Stray, StrayLogs } from '../../log/dirs/stray-logs.ts'
import type { Log } from '../../log/log.ts'
import type { SetAside } from '../../log/shared/set-aside.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { TopicHistory } from '../../quorum/damage/topic-history.ts'
import { metadataLogDir } from '../../quorum/metadata-log.ts'
import type { BrokerConfig } from '../config/config.ts'
import { withReturnedConfigs } from './lost-configs.ts'
import { Orphans } from './orphans.ts'

export function partitionOf({ topic, partition, topicId }: Log, image: MetadataImage | undefined) {
  const known = image?.topics.byName.get(topic)
  return topicId === ZERO_UUID || topicId === known?.id ? known?.partitions.get(partition) : undefined
}

const byId = ({ topicId, partition }: Log | Stray, image: MetadataImage | undefined) =>
  image?.topics.byId.get(topicId)?.partitions.get(partition)

interface StoredNode {
  readonly id: number
  readonly dir: string
  readonly logs: LogManager
}

/** Apache Kafka and earlier releases list no segments, but they register, and write under the configs of `image`. */
function changedLogs({ id, logs }: StoredNode, image: MetadataImage | undefined): Log[] {
  const epoch = image?.cluster.brokers.get(id)?.epoch ?? -1
  const isExplained = (log: Log) => logs.environment.ownSegments.precedes(dirname(log.dir), epoch)
  return [...logs.all()].filter((log) => log.hadForeignFiles && log.sizeBytes > 0 && !isExplained(log))
}

export interface Doubt {
  readonly reason: string
  /** The logs whose records may have been written under other configs. Without it, that goes for all partitions. */
  readonly only?: readonly Log[]
}

/** Compares the metadata with the logs of all nodes, and with the `-stray` directories that they could take back. */
export class StoredPartitions {
  readonly orphans: Orphans
  readonly #logs: readonly Log[]
  readonly #changed: readonly Log[]
  readonly #strays: readonly (readonly [Stray, StrayLogs])[]
  readonly #history: TopicHistory
  readonly #withReturnedConfigs: (image: MetadataImage) => MetadataImage
  readonly #isUsed: (topicId: string) => boolean

  /** @param image the metadata, if it is intact. The metadata logs are read again only if it lacks a partition. */
  constructor(system: System, nodes: readonly StoredNode[], config: BrokerConfig, image: MetadataImage | undefined) {
    this.#logs = nodes.flatMap(({ logs }) => [...logs.all()])
    this.#changed = nodes.flatMap((node) => changedLogs(node, image))
    this.#strays = nodes.flatMap(({ logs: { strays } }) => strays.find().map((stray) => [stray, strays] as const))
    const used = [...this.#logs.filter((log) => log.logEndOffset > 0), ...this.#strays.map(([stray]) => stray)]
    const usedIds = new Set(used.map(({ topicId }) => topicId))
    const unknownIds = new Set(used.filter((one) => !byId(one, image)).map(({ topicId }) => topicId))
    this.#isUsed = (topicId) => usedIds.has(topicId)
    const logDirs = nodes.map(({ dir }) => metadataLogDir(dir))
    const history = new TopicHistory(system.disk, logDirs, unknownIds)
    this.#history = history
    this.#withReturnedConfigs = (current) => withReturnedConfigs(system.disk, logDirs, current)
    const isDescribed = (topicId: string) => history.deleted.has(topicId) || history.describes(topicId)
    this.orphans = new Orphans(system, nodes, config, { isDescribed, isUsed: this.#isUsed })
  }

  get deletedTopicIds(): ReadonlySet<string> {
    return this.#history.deleted
  }

  /** Saves the segments that the log start hides in a changed log, since it may be the start of another run. */
  keepHidden(setAside: SetAside): void {
    for (const { dir, segments, logStartOffset: end } of this.#changed) {
      const hidden = segments.filter(({ baseOffset, sizeBytes }) => baseOffset < end && sizeBytes > 0)
      const files = hidden.map(({ path: file, baseOffset, sizeBytes: to }) => ({
        file,
        baseOffset,
        copy: { from: 0, to },
      }))
      if (files.length > 0) setAside.keep(dir, { start: hidden[0]!.baseOffset, end, reason: 'returned' }, files)
    }
  }

  /** Returns why intact metadata must be rebuilt, if it must. */
  whyOutdated(image: MetadataImage): Doubt | undefined {
    if (this.epochsAhead(image) > 0) return { reason: 'the metadata is older than the partitions' }
    if (image.features.metadataVersion === 0 && this.#logs.length > 0)
      return { reason: 'the metadata log has lost all its records' }
    if (this.#history.hasReturned(image, this.#isUsed)) return { reason: 'files with lost topics have come back' }
    if (this.orphans.addTo(image) !== image) return { reason: 'the metadata lacks partitions that have records' }
    if (this.#withReturnedConfigs(image) !== image) return { reason: 'files with lost configs have come back' }
    const only = this.#changed.filter((log) => partitionOf(log, image))
    return only[0] && { reason: `${only[0].dir} has files that its last run did not write`, only }
  }

  /** Returns by how many leader epochs the logs are newer than the metadata. No leader could append to such a log. */
  epochsAhead(image: MetadataImage): number {
    const ofLogs = this.#logs.map((log) => log.storedEpoch - (partitionOf(log, image)?.leaderEpoch ?? Infinity))
    const ofStrays = this.#strays.map(([stray, strays]) => {
      const partition = byId(stray, image)
      return partition ? strays.endOf(stray).epoch - partition.leaderEpoch : 0
    })
    return [...ofLogs, ...ofStrays].reduce((most, ahead) => Math.max(most, ahead), 0)
  }

  restoreTopics(image: MetadataImage): MetadataImage {
    return this.orphans.addTo(this.#withReturnedConfigs(this.#history.restoreIn(image, this.#isUsed)))
  }
}
