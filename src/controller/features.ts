import { featuresOf, type KafkaRelease } from '../../protocol/kafka-releases.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { FEATURE, METADATA_VERSION } from '../metadata/features.ts'
import { type MetadataImage, RESOURCE } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { MIN_ISR } from './topic-configs.ts'

/**
 * The feature levels with which a new cluster starts. kraft.version is not listed here, because the Raft quorum stores
 * the level of that feature. Features that this broker does not implement stay at level 0, so that Apache Kafka brokers
 * in the same cluster do not use those features.
 */
const FRESH_LEVELS = new Map<string, number>([
  [FEATURE.METADATA_VERSION, METADATA_VERSION.LATEST],
  [FEATURE.ELR_VERSION, 1],
  [FEATURE.GROUP_VERSION, 1],
  [FEATURE.SHARE_VERSION, 2],
  [FEATURE.STREAMS_VERSION, 1],
  [FEATURE.TRANSACTION_VERSION, 2],
])

/**
 * Returns the feature level records for a new cluster's bootstrap.checkpoint, with metadata.version first.
 * @param release the Apache Kafka release to imitate, if any. The feature levels are capped at that release's defaults.
 */
export const freshFeatureRecords = (release: KafkaRelease | null = null): MetadataRecord[] =>
  [...FRESH_LEVELS].flatMap(([name, level]) => {
    const featureLevel = release === null ? level : Math.min(level, freshLevelOf(release, name))
    return featureLevel > 0 ? [record('FeatureLevelRecord', 0, { name, featureLevel })] : []
  })

/** Returns the level that a feature has in a new cluster of the given Apache Kafka release. */
function freshLevelOf(release: KafkaRelease, feature: string): number {
  // A ZooKeeper-based release has no metadata.version. When imitating such a release, allow any metadata.version.
  const isUnlimited = feature === FEATURE.METADATA_VERSION && !featuresOf(release).has(feature)
  return isUnlimited ? Number.POSITIVE_INFINITY : (featuresOf(release).get(feature)?.fresh ?? 0)
}

/**
 * Returns the records that a controller must write on becoming active:
 * - an abort, if its predecessor left a metadata transaction open
 * - the bootstrap records, if the cluster is new. They are wrapped in a transaction where the metadata.version allows
 *   it.
 */
export function activationRecords(
  image: MetadataImage,
  bootstrap: readonly MetadataRecord[],
  minIsr: number,
  transactionOpen: boolean,
): MetadataRecord[] {
  const abort = transactionOpen ? [record('AbortTransactionRecord', 0, { reason: 'the controller failed over' })] : []
  return image.features.metadataVersion > 0 ? abort : [...abort, ...bootstrapRecords(bootstrap, minIsr)]
}

function bootstrapRecords(bootstrap: readonly MetadataRecord[], minIsr: number): MetadataRecord[] {
  const levels = new Map(
    bootstrap.flatMap((one) => (one.type === 'FeatureLevelRecord' ? [[one.value.name, one.value.featureLevel]] : [])),
  )
  const records = [...bootstrap]
  if ((levels.get(FEATURE.ELR_VERSION) ?? 0) > 0) {
    const cluster = { resourceType: RESOURCE.BROKER, resourceName: '' }
    records.push(record('ConfigRecord', 0, { ...cluster, name: MIN_ISR, value: String(minIsr) }))
  }
  if ((levels.get(FEATURE.METADATA_VERSION) ?? 0) < METADATA_VERSION.TRANSACTIONS) return records
  return [
    record('BeginTransactionRecord', 0, { name: 'Bootstrap records' }),
    ...records,
    record('EndTransactionRecord', 0, {}),
  ]
}
