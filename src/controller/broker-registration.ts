import type {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../protocol/api/62-broker-registration.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { isSameClusterId } from '../../protocol/wire/uuid.ts'
import { isReservedDirectory } from '../metadata/directory-id.ts'
import { FEATURE, METADATA_VERSION } from '../metadata/features.ts'
import type { BrokerImage, MetadataImage } from '../metadata/image.ts'
import { brokerRecord } from '../metadata/image-records.ts'
import { partitionChanges } from './leadership.ts'
import type { Decision, DecisionContext } from './ports.ts'

type Response = typeof BrokerRegistrationResponse.Input

export interface RegistrationContext extends DecisionContext {
  readonly clusterId: string
  /**
   * The current level of the kraft.version feature. This level is stored by the Raft quorum, not in the metadata image.
   */
  readonly kraftVersion: number
  /** Returns whether the broker still has an unexpired session with the controller under its current registration. */
  isLive(broker: BrokerImage): boolean
}

/**
 * The first BrokerRegistration version in which a broker sends the broker epoch that it had at its last clean shutdown
 * (KIP-966).
 */
const PREVIOUS_EPOCH_SINCE = 3

/**
 * Registers a broker. The broker stays fenced until its heartbeats show that it has caught up with the metadata log. If
 * the same broker process registers again, it keeps its epoch and state.
 */
export function registerBroker(
  image: MetadataImage,
  request: BrokerRegistrationRequest,
  version: number,
  context: RegistrationContext,
): Decision<Response> {
  const old = image.cluster.brokers.get(request.brokerId)
  const errorCode = problemOf(image, request, old, context)
  if (errorCode !== ErrorCode.NONE) return { records: [], response: { throttleTimeMs: 0, errorCode } }
  const again = old?.incarnationId === request.incarnationId ? old : undefined
  // A new registration uses the next offset of the metadata log as its broker epoch.
  const broker = registration(request, again, context.nextOffset)
  const level = image.features.metadataVersion
  const response = { throttleTimeMs: 0, errorCode, brokerEpoch: BigInt(broker.epoch) }
  if (again || !old) return { records: [brokerRecord(broker, level)], response }
  // A broker sends its previous broker epoch to prove that it shut down cleanly. Without that proof, the controller
  // must assume that the broker's replicas may have lost committed records.
  const clean =
    version >= PREVIOUS_EPOCH_SINCE &&
    request.previousBrokerEpoch === BigInt(old.epoch) &&
    !hasChangedDirId(old.logDirs, request.logDirs)
  // The broker has restarted, so it gives up the leaderships and ISR memberships of its previous process.
  const changes = partitionChanges(image, old.id, clean ? 'LEAVES' : 'LOST_DATA', context.config)
  return { records: [...changes, brokerRecord(broker, level)], response, mayBeSplit: true }
}

function registration(request: BrokerRegistrationRequest, again: BrokerImage | undefined, epoch: number): BrokerImage {
  const ranges = request.features
    .map(({ name, minSupportedVersion: min, maxSupportedVersion: max }) => [name, { min, max }] as const)
    .sort(([one], [other]) => (one < other ? -1 : 1))
  return {
    id: request.brokerId,
    epoch: again?.epoch ?? epoch,
    incarnationId: request.incarnationId,
    endpoints: request.listeners,
    features: new Map(ranges),
    rack: request.rack,
    fenced: again?.fenced ?? true,
    inControlledShutdown: again?.inControlledShutdown ?? false,
    logDirs: request.logDirs,
    cordonedLogDirs: again?.cordonedLogDirs ?? [],
    ...(request.maxReplicas >= 0 && { maxReplicas: request.maxReplicas }),
  }
}

function problemOf(
  image: MetadataImage,
  request: BrokerRegistrationRequest,
  old: BrokerImage | undefined,
  context: RegistrationContext,
): ErrorCode {
  if (!isSameClusterId(request.clusterId, context.clusterId)) return ErrorCode.INCONSISTENT_CLUSTER_ID
  if (old && old.incarnationId !== request.incarnationId && context.isLive(old)) {
    return ErrorCode.DUPLICATE_BROKER_REGISTRATION
  }
  if (request.isMigratingZkBroker) return ErrorCode.BROKER_ID_NOT_REGISTERED
  if (image.features.metadataVersion >= METADATA_VERSION.DIRECTORIES && !areDirectoriesValid(image, request)) {
    return ErrorCode.INVALID_REGISTRATION
  }
  if (!request.features.some(({ name }) => name === FEATURE.METADATA_VERSION)) return ErrorCode.INVALID_REGISTRATION
  const levels = new Map([...image.features.levels, [FEATURE.KRAFT_VERSION, context.kraftVersion]])
  return [...levels].every(([name, level]) => supports(request, name, level))
    ? ErrorCode.NONE
    : ErrorCode.UNSUPPORTED_VERSION
}

/**
 * Returns whether the log directory ids in a registration are valid. There must be at least one, and no id may be
 * reserved, listed twice, or registered by another broker.
 */
function areDirectoriesValid(image: MetadataImage, { brokerId, logDirs }: BrokerRegistrationRequest): boolean {
  if (logDirs.length === 0 || new Set(logDirs).size < logDirs.length || logDirs.some(isReservedDirectory)) return false
  const others = [...image.cluster.brokers.values()].filter(({ id }) => id !== brokerId)
  return !others.some((other) => other.logDirs.some((id) => logDirs.includes(id)))
}

/**
 * Returns whether a broker supports a feature level. A feature missing from the request is supported at level 0 only.
 */
function supports({ features }: BrokerRegistrationRequest, name: string, level: number): boolean {
  const range = features.find((feature) => feature.name === name)
  return level >= (range?.minSupportedVersion ?? 0) && level <= (range?.maxSupportedVersion ?? 0)
}

/** A damaged meta.properties gives a directory a new id. Its replicas cannot lead, and as clean ones they would be awaited. */
const hasChangedDirId = (before: readonly string[], after: readonly string[]): boolean =>
  before.some((id) => !after.includes(id)) && after.some((id) => !before.includes(id))
