import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { assert } from '../base/assert.ts'
import type { Offset, ProducerId } from '../base/brand.ts'
import { ClusterDelta } from './cluster-delta.ts'
import { FEATURE, problemOfLevel } from './features.ts'
import {
  type ConfigsImage,
  type FeaturesImage,
  type MetadataImage,
  PersistentConfigsImage,
  RESOURCE,
  resourceKey,
} from './image.ts'
import type { PersistentMap } from './persistent-map.ts'
import { replay } from './replay.ts'
import { SecurityDelta } from './security-delta.ts'
import { TopicsDelta } from './topics-delta.ts'

/**
 * Collects the changes made to a metadata image, and builds the next image from them. There is no other way to build an
 * image. An inconsistent record, such as one for an unknown topic, fails an assertion, because skipping it would make
 * this node's image differ from those of the other nodes.
 */
export class MetadataDelta {
  readonly image: MetadataImage
  readonly topics: TopicsDelta
  readonly cluster: ClusterDelta
  readonly security: SecurityDelta
  /**
   * The resources whose configs have changed, identified by `resourceKey`. The new values are in the metadata image
   * that `apply` returns.
   */
  readonly configs: ReadonlySet<string>
  /** Maps each feature whose level has changed to its new level. The level 0 means that the feature is now disabled. */
  readonly features: ReadonlyMap<string, number>
  readonly #configs = new Map<string, Map<string, string>>()
  readonly #changedConfigs = new Set<string>()
  readonly #features = new Map<string, number>()
  #nextProducerId: ProducerId

  constructor(image: MetadataImage) {
    this.image = image
    this.topics = new TopicsDelta(image.topics)
    this.cluster = new ClusterDelta(image.cluster)
    this.security = new SecurityDelta(image.security)
    this.configs = this.#changedConfigs
    this.features = this.#features
    this.#nextProducerId = image.producerIds.next
  }

  replay(record: MetadataRecord): void {
    replay(this, record)
  }

  setConfig(type: number, name: string, key: string, value: string | null): void {
    const values = this.#overrides(type, name)
    if (value === null) values.delete(key)
    else values.set(key, value)
  }

  /** Removes the configs of a deleted topic. */
  removeTopicConfigs(topic: string): void {
    this.#overrides(RESOURCE.TOPIC, topic).clear()
  }

  setFeature(name: string, level: number): void {
    // Some versions of Apache Kafka wrote a feature record for kraft.version (KAFKA-18979). Ignore such a record,
    // because only the quorum's control records set the level of that feature.
    if (name === FEATURE.KRAFT_VERSION) return
    const problem = problemOfLevel(name, level)
    assert(problem === undefined, problem ?? '')
    this.#features.set(name, level)
  }

  setNextProducerId(next: bigint): void {
    const id = Number(next)
    assert(Number.isSafeInteger(id), `producer id ${next} is too large`)
    this.#nextProducerId = id
  }

  /**
   * Returns a new metadata image that includes the changes of all replayed records. `offset` and `epoch` are the offset
   * and the leader epoch of the last replayed record.
   */
  apply(offset: Offset = this.image.offset, epoch: number = this.image.epoch): MetadataImage {
    const { image } = this
    const next = this.#nextProducerId
    return {
      offset,
      epoch,
      cluster: this.cluster.apply(),
      topics: this.topics.apply(),
      configs: this.#applyConfigs(),
      features: this.#applyFeatures(),
      producerIds: next === image.producerIds.next ? image.producerIds : { next },
      security: this.security.apply(),
    }
  }

  #overrides(type: number, name: string): Map<string, string> {
    const resource = resourceKey(type, name)
    this.#changedConfigs.add(resource)
    let values = this.#configs.get(resource)
    if (values === undefined) {
      values = new Map(this.image.configs.of(type, name))
      this.#configs.set(resource, values)
    }
    return values
  }

  #applyConfigs(): ConfigsImage {
    if (this.#configs.size === 0) return this.image.configs
    let resources = this.image.configs.resources as PersistentMap<ReadonlyMap<string, string>>
    for (const [resource, values] of this.#configs) {
      // The configs are sorted by key, so that equal metadata images iterate in the same order.
      const sorted = new Map([...values].sort(([one], [other]) => (one < other ? -1 : 1)))
      resources = values.size === 0 ? resources.without(resource) : resources.with(resource, sorted)
    }
    return new PersistentConfigsImage(resources)
  }

  #applyFeatures(): FeaturesImage {
    if (this.#features.size === 0) return this.image.features
    const levels = new Map(this.image.features.levels)
    for (const [name, level] of this.#features) {
      if (level > 0) levels.set(name, level)
      else levels.delete(name)
    }
    return {
      levels: new Map([...levels].sort(([one], [other]) => (one < other ? -1 : 1))),
      metadataVersion: levels.get(FEATURE.METADATA_VERSION) ?? 0,
    }
  }
}
