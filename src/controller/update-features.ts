import type { UpdateFeaturesRequest, UpdateFeaturesResponse } from '../../protocol/api/57-update-features.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { featuresOf, type KafkaRelease } from '../../protocol/kafka-releases.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { FEATURE, METADATA_VERSION, SUPPORTED_FEATURES } from '../metadata/features.ts'
import { type MetadataImage, RESOURCE, resourceOf, type VersionRange } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import type { Decision, DecisionContext } from './ports.ts'
import { Refusal } from './refusal.ts'
import { MIN_ISR } from './topic-configs.ts'

type Response = typeof UpdateFeaturesResponse.Input
type Update = UpdateFeaturesRequest['featureUpdates'][number]

/** The values of the upgrade type field in an UpdateFeatures request (KIP-778). */
const UPGRADE_TYPE = { UPGRADE: 1, SAFE_DOWNGRADE: 2, UNSAFE_DOWNGRADE: 3 } as const
/**
 * The first version of UpdateFeatures that has an upgrade type field. Older requests have the flag `allowDowngrade`
 * instead.
 */
const TYPES_SINCE = 1
/** The first version of UpdateFeatures whose response no longer has a separate result for each feature. */
const NO_RESULTS_SINCE = 2

/**
 * The levels of metadata.version that introduced new records or fields. A downgrade from such a level to a lower one
 * would lose metadata.
 */
const CHANGES_METADATA = [7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33]

/** For each feature that depends on metadata.version, the lowest metadata.version that it requires. */
const NEEDS: ReadonlyMap<string, number> = new Map([[FEATURE.ELR_VERSION, METADATA_VERSION.ELR_FIELDS]])

export interface UpdateFeaturesContext extends DecisionContext {
  readonly nodeId: number
  readonly voterIds: readonly number[]
  /** Level of kraft.version that the quorum runs with. */
  readonly kraftVersion: number
  /**
   * An optional Apache Kafka release. If one is given, features cannot be raised above the levels that the release
   * supports.
   */
  readonly asRelease?: KafkaRelease | null
}

/**
 * Updates feature levels atomically: either all updates in the request are applied or none (KIP-584). Any failure is
 * reported as INVALID_UPDATE_VERSION.
 */
export function updateFeatures(
  image: MetadataImage,
  request: UpdateFeaturesRequest,
  version: number,
  context: UpdateFeaturesContext,
): Decision<Response> {
  const updates = [...new Map(request.featureUpdates.map((update) => [update.feature, update])).values()]
  const proposed = new Map(image.features.levels)
  for (const { feature, maxVersionLevel } of updates) proposed.set(feature, maxVersionLevel)
  const records: MetadataRecord[] = []
  for (const update of updates) {
    const problem = problemOf(image, update, typeOf(update, version), proposed, context)
    if (problem !== undefined) return refused(update, problem)
    records.push(...recordsOf(image, update, context))
  }
  const results = updates.map(({ feature }) => ({ feature, errorCode: ErrorCode.NONE, errorMessage: null }))
  return {
    records: request.validateOnly ? [] : records,
    response: {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      results: version >= NO_RESULTS_SINCE ? [] : results,
    },
  }
}

const typeOf = ({ allowDowngrade, upgradeType }: Update, version: number): number =>
  version >= TYPES_SINCE ? upgradeType : allowDowngrade ? UPGRADE_TYPE.SAFE_DOWNGRADE : UPGRADE_TYPE.UPGRADE

const refused = (
  { feature, maxVersionLevel }: Pick<Update, 'feature' | 'maxVersionLevel'>,
  problem: string,
): Decision<Response> => ({ records: [], response: refusal(feature, maxVersionLevel, problem) })

function refusal(
  feature: string,
  level: number,
  problem: string,
  errorCode: ErrorCode = ErrorCode.INVALID_UPDATE_VERSION,
) {
  const text = `no feature was changed: ${feature} cannot be set to level ${level}: ${problem}`
  const { code, message } = new Refusal(errorCode, text)
  return { throttleTimeMs: 0, errorCode: code, errorMessage: message, results: [] }
}

/** Returns the requested level of kraft.version, if any. */
export const kraftVersionIn = ({ featureUpdates }: UpdateFeaturesRequest): number | undefined =>
  featureUpdates.findLast(({ feature }) => feature === FEATURE.KRAFT_VERSION)?.maxVersionLevel

/** Builds the error response for a kraft.version level that the quorum has rejected. */
export const refusedKRaftVersion = (level: number, errorCode: ErrorCode): Response =>
  refusal(
    FEATURE.KRAFT_VERSION,
    level,
    errorCode === ErrorCode.INVALID_UPDATE_VERSION
      ? 'not all voters have reported to this leader that they support the level; start any stopped voter, and retry in a few seconds'
      : 'the quorum has another leader',
    errorCode,
  )

function problemOf(
  image: MetadataImage,
  { feature, maxVersionLevel: level }: Update,
  type: number,
  proposed: ReadonlyMap<string, number>,
  context: UpdateFeaturesContext,
): string | undefined {
  if (!(Object.values(UPGRADE_TYPE) as number[]).includes(type)) return `unknown upgrade type ${type}`
  if (feature === FEATURE.KRAFT_VERSION) return problemOfKRaftVersion(level, context, type)
  const current = image.features.levels.get(feature) ?? 0
  return (
    problemOfSupport(image, feature, level, context) ??
    problemOfDependency(feature, level, proposed) ??
    problemOfDirection(level, current, type) ??
    (feature === FEATURE.METADATA_VERSION && level < current ? problemOfLoss(level, current, type) : undefined)
  )
}

/**
 * Validates a change of kraft.version. A downgrade is refused, because level 0 would go back to the statically
 * configured voters. The Raft layer checks separately that all voters support the new level.
 */
function problemOfKRaftVersion(
  level: number,
  { kraftVersion: current, asRelease }: UpdateFeaturesContext,
  type: number,
): string | undefined {
  const range = supportedRange(FEATURE.KRAFT_VERSION, asRelease)
  if (range === undefined) return 'the feature is unknown'
  if (!contains(range, level)) return `this controller supports ${rangeText(range)}`
  return level < current
    ? `it is at level ${current} and cannot be downgraded`
    : problemOfDirection(level, current, type)
}

/**
 * Returns the levels of a feature that this node supports, or undefined for an unknown feature. When the node imitates
 * an Apache Kafka release, the maximum is capped at that release's maximum.
 */
function supportedRange(feature: string, asRelease: UpdateFeaturesContext['asRelease']): VersionRange | undefined {
  const own = SUPPORTED_FEATURES.get(feature)
  if (own === undefined || !asRelease) return own
  const levels = featuresOf(asRelease).get(feature)
  return levels && { min: own.min, max: Math.min(own.max, levels.highest) }
}

/** Checks that all registered brokers, and all voters, support the level. */
function problemOfSupport(
  image: MetadataImage,
  feature: string,
  level: number,
  { nodeId, voterIds, asRelease }: UpdateFeaturesContext,
): string | undefined {
  const { brokers, controllers } = image.cluster
  const own = supportedRange(feature, asRelease)
  if (own === undefined) return 'the feature is unknown'
  if (!contains(own, level)) return `this controller supports ${rangeText(own)}`
  for (const { id, features } of brokers.values()) {
    const range = features.get(feature) ?? OFF
    if (!contains(range, level)) return `broker ${id} supports ${rangeText(range)}`
  }
  if (image.features.metadataVersion < METADATA_VERSION.CONTROLLER_REGISTRATION) return undefined
  for (const { id, features } of controllers.values()) {
    const range = features.get(feature) ?? OFF
    if (id !== nodeId && !contains(range, level)) return `controller ${id} supports ${rangeText(range)}`
  }
  const unknown = voterIds.find((id) => id !== nodeId && !controllers.has(id))
  return unknown === undefined
    ? undefined
    : `controller ${unknown} has not registered, so its supported levels are unknown`
}

const OFF: VersionRange = { min: 0, max: 0 }
const contains = ({ min, max }: VersionRange, level: number): boolean => level >= min && level <= max
const rangeText = ({ min, max }: VersionRange): string =>
  max === 0 ? 'no level of this feature' : `levels ${min} to ${max}`

function problemOfDependency(
  feature: string,
  level: number,
  proposed: ReadonlyMap<string, number>,
): string | undefined {
  const needed = NEEDS.get(feature) ?? METADATA_VERSION.MINIMUM
  if (feature === FEATURE.METADATA_VERSION || level === 0) return undefined
  if ((proposed.get(FEATURE.METADATA_VERSION) ?? 0) >= needed) return undefined
  return `it requires ${FEATURE.METADATA_VERSION} level ${needed} or higher`
}

/**
 * Checks that the request's upgrade type matches the direction of the change. Setting a feature to its current level is
 * allowed with any upgrade type.
 */
function problemOfDirection(level: number, current: number, type: number): string | undefined {
  if (level < current && type === UPGRADE_TYPE.UPGRADE)
    return `it is at level ${current}, and the request only allows upgrades`
  if (level > current && type !== UPGRADE_TYPE.UPGRADE)
    return `it is at level ${current}, and the request only allows downgrades`
  return undefined
}

function problemOfLoss(level: number, current: number, type: number): string | undefined {
  if (!CHANGES_METADATA.some((change) => change > level && change <= current)) return undefined
  return type === UPGRADE_TYPE.UNSAFE_DOWNGRADE
    ? `unsupported ${FEATURE.METADATA_VERSION} downgrade from ${current} to ${level}: unsafe downgrades are not supported`
    : `unsupported ${FEATURE.METADATA_VERSION} downgrade from ${current} to ${level}: metadata could be lost`
}

function recordsOf(
  image: MetadataImage,
  { feature, maxVersionLevel: level }: Update,
  context: UpdateFeaturesContext,
): MetadataRecord[] {
  if (feature === FEATURE.KRAFT_VERSION) {
    // The Raft layer has already appended the new kraft.version to the log. Append a no-op record after it, to give the
    // response something to wait for: once the no-op is committed, so is the new version.
    return level > context.kraftVersion ? [record('NoOpRecord', 0, {})] : []
  }
  const change = record('FeatureLevelRecord', 0, { name: feature, featureLevel: level })
  return feature === FEATURE.ELR_VERSION && level > 0 ? [...oneMinIsr(image, context), change] : [change]
}

/**
 * Returns the records that replace all per-broker values of min.insync.replicas with one cluster-wide value. Eligible
 * leader replicas (KIP-966) require all brokers to use the same value.
 */
function oneMinIsr({ configs }: MetadataImage, { config }: DecisionContext): MetadataRecord[] {
  const set = (resourceName: string, value: string | null) =>
    record('ConfigRecord', 0, { resourceType: RESOURCE.BROKER, resourceName, name: MIN_ISR, value })
  const records = configs.of(RESOURCE.BROKER, '').has(MIN_ISR) ? [] : [set('', String(config[MIN_ISR]))]
  for (const [key, values] of configs.resources) {
    const { type, name } = resourceOf(key)
    if (type === RESOURCE.BROKER && name !== '' && values.has(MIN_ISR)) records.push(set(name, null))
  }
  return records
}
