import type { VersionRange } from './image.ts'

/** The levels of metadata.version at which the format or the handling of some request or metadata record changes. */
export const METADATA_VERSION = {
  /** This level is 3.3-IV3, the lowest that Kafka 4 supports. */
  MINIMUM: 7,
  SCRAM: 11,
  /** From this level (3.6-IV0) on, shrinking the ISR does not raise the leader epoch. */
  SHRINK_WITHIN_EPOCH: 12,
  TRANSACTIONS: 13,
  DELEGATION_TOKENS: 14,
  CONTROLLER_REGISTRATION: 15,
  DIRECTORIES: 17,
  ELR_FIELDS: 23,
  CORDONED_DIRS: 30,
  /** From this level (4.4-IV1) on, the host of an ACL may be an address range (KIP-1276). */
  ACL_ADDRESS_RANGES: 32,
  /** This level (4.4-IV2) adds UnregisterControllerRecord (KIP-1312). */
  CONTROLLER_UNREGISTRATION: 33,
  /** The highest level that this release supports, 4.4-IV2. */
  LATEST: 33,
} as const

export const FEATURE = {
  METADATA_VERSION: 'metadata.version',
  KRAFT_VERSION: 'kraft.version',
  GROUP_VERSION: 'group.version',
  TRANSACTION_VERSION: 'transaction.version',
  ELR_VERSION: 'eligible.leader.replicas.version',
  SHARE_VERSION: 'share.version',
  STREAMS_VERSION: 'streams.version',
} as const

/** The feature levels that this release supports. They are the same as in Apache Kafka 4.4. */
export const SUPPORTED_FEATURES: ReadonlyMap<string, VersionRange> = new Map([
  [FEATURE.METADATA_VERSION, { min: METADATA_VERSION.MINIMUM, max: METADATA_VERSION.LATEST }],
  [FEATURE.KRAFT_VERSION, { min: 0, max: 1 }],
  [FEATURE.GROUP_VERSION, { min: 0, max: 1 }],
  [FEATURE.TRANSACTION_VERSION, { min: 0, max: 2 }],
  [FEATURE.ELR_VERSION, { min: 0, max: 1 }],
  [FEATURE.SHARE_VERSION, { min: 0, max: 2 }],
  [FEATURE.STREAMS_VERSION, { min: 0, max: 1 }],
])

/**
 * Checks that this release supports the cluster's finalized level of a feature. If not, returns an error message that
 * says what to upgrade. Level 0 means "off" and always passes.
 */
export function problemOfLevel(feature: string, level: number): string | undefined {
  const range = SUPPORTED_FEATURES.get(feature)
  if (level === 0 || feature === FEATURE.KRAFT_VERSION) return undefined
  if (range && level >= range.min && level <= range.max) return undefined
  const supported = range ? `levels ${range.min} to ${range.max} only` : 'no level of this feature'
  const isOld = range !== undefined && level < range.min
  const remedy = isOld ? 'upgrade the cluster with Apache Kafka 3.9 first' : 'upgrade this node to a newer release'
  return `The cluster uses ${feature} at level ${level}, but this release supports ${supported}: ${remedy}.`
}

/**
 * For each metadata record that has several versions, a function that returns the version to write at a given level of
 * metadata.version.
 */
export const recordVersions = {
  registerBroker: (level: number): number => (level >= 30 ? 4 : level >= 17 ? 3 : level >= 8 ? 2 : 1),
  partition: (level: number): number => (level >= 23 ? 2 : level >= 17 ? 1 : 0),
} as const
