import type { ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { apisOf, type FeatureLevels, featuresOf, type KafkaRelease } from '../../protocol/kafka-releases.ts'
import type { Handler } from './handler.ts'

type Versions = Handler['versions']
type Answer = typeof ApiVersionsResponse.Input

/** Limits clients to the API versions and features of one release of Apache Kafka (`odradek.as.version`). */
export class ReleaseLimits {
  readonly #versions: ReadonlyMap<number, Versions>
  readonly #features: ReadonlyMap<string, FeatureLevels>

  constructor(release: KafkaRelease) {
    this.#versions = new Map([...apisOf(release)].map(([name, versions]) => [API_KEY[name], versions]))
    this.#features = featuresOf(release)
  }

  /**
   * Narrows `served`, the version range that this broker implements for an API, to the versions that the emulated Kafka
   * release supports. Returns undefined if no version remains.
   */
  versionsOf(apiKey: number, served: Versions): Versions | undefined {
    const [oldest, newest] = this.#versions.get(apiKey) ?? [0, -1]
    const common = [Math.max(oldest, served[0]), Math.min(newest, served[1])] as const
    return common[0] <= common[1] ? common : undefined
  }

  /**
   * Returns a copy of an ApiVersions response that lists only the API versions and features of the emulated Kafka
   * release.
   */
  apply(answer: Answer): Answer {
    const { apiKeys, supportedFeatures = [], finalizedFeatures = [], finalizedFeaturesEpoch } = answer
    const highest = (name: string, level: number) => Math.min(level, this.#features.get(name)?.highest ?? 0)
    return {
      ...answer,
      apiKeys: apiKeys.flatMap(({ apiKey, minVersion, maxVersion }) => {
        const versions = this.versionsOf(apiKey, [minVersion, maxVersion])
        if (versions === undefined) return []
        // Produce is always advertised from v0 on, because librdkafka compresses only if v0 is listed. Apache Kafka 4
        // does the same, although it refuses v0 to v2.
        return [{ apiKey, minVersion: apiKey === API_KEY.PRODUCE ? 0 : versions[0], maxVersion: versions[1] }]
      }),
      supportedFeatures: supportedFeatures
        .map((feature) => ({ ...feature, maxVersion: highest(feature.name, feature.maxVersion) }))
        .filter(({ maxVersion }) => maxVersion > 0),
      finalizedFeatures: finalizedFeatures
        .map(({ name, maxVersionLevel }) => ({ name, level: highest(name, maxVersionLevel) }))
        .flatMap(({ name, level }) => (level > 0 ? [{ name, maxVersionLevel: level, minVersionLevel: level }] : [])),
      // Kafka releases before 3.3 have no feature flags, and report a features epoch of 0 when they run with ZooKeeper.
      // Report the same when emulating such a release.
      finalizedFeaturesEpoch: this.#features.size === 0 ? 0n : finalizedFeaturesEpoch,
    }
  }
}
