import type { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '../../protocol/api/63-broker-heartbeat.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import type { Offset } from '../base/brand.ts'
import { FLAG } from '../metadata/cluster-delta.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import type { BrokerImage, MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { directoryChanges, leadsAnything, partitionChanges } from './leadership.ts'
import type { Decision, DecisionConfig } from './ports.ts'
import { replayed } from './replayed.ts'

type Response = typeof BrokerHeartbeatResponse.Input

/**
 * The state of a broker. A heartbeat can cause these transitions:
 * - from FENCED to UNFENCED or SHUT_DOWN
 * - from UNFENCED to FENCED, CONTROLLED_SHUTDOWN or SHUT_DOWN
 * - from CONTROLLED_SHUTDOWN to SHUT_DOWN
 *
 * A broker that has shut down is fenced until it registers again.
 */
type BrokerState = 'FENCED' | 'UNFENCED' | 'CONTROLLED_SHUTDOWN' | 'SHUT_DOWN'

export interface HeartbeatContext {
  readonly config: DecisionConfig
  /** Offset of the broker's registration record. */
  readonly registrationOffset: Offset
  /**
   * Whether all active brokers have applied the records that moved leadership away from this broker, so that they no
   * longer send clients to it.
   */
  readonly shutdownSeenByAll: boolean
}

/** Handles a broker's heartbeat, and decides which state the broker enters next. */
export function brokerHeartbeat(
  image: MetadataImage,
  request: BrokerHeartbeatRequest,
  context: HeartbeatContext,
): Decision<Response> {
  const broker = image.cluster.brokers.get(request.brokerId)
  if (!broker || BigInt(broker.epoch) !== request.brokerEpoch) {
    return {
      records: [],
      response: { throttleTimeMs: 0, errorCode: ErrorCode.STALE_BROKER_EPOCH, shouldShutDown: false },
    }
  }
  const next = nextState(image, broker, request, context)
  const failures = directoryFailures(image, broker, request, context.config)
  // One heartbeat can both report a failed log directory and unfence the broker. Apply the failure first. Otherwise,
  // unfencing the broker could make a replica in the failed directory the leader.
  const rest = failures.length === 0 ? image : replayed(image, failures)
  return {
    records: [
      ...failures,
      ...transition(rest, broker, next, context.config),
      ...cordonChange(image, broker, request),
      ...roomChange(broker, request),
    ],
    response: {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      isCaughtUp: request.currentMetadataOffset >= context.registrationOffset,
      isFenced: next === 'FENCED' || next === 'SHUT_DOWN',
      shouldShutDown: next === 'SHUT_DOWN',
    },
    mayBeSplit: true,
  }
}

function stateOf({ fenced, inControlledShutdown }: BrokerImage): BrokerState {
  if (fenced) return 'FENCED'
  return inControlledShutdown ? 'CONTROLLED_SHUTDOWN' : 'UNFENCED'
}

function nextState(
  image: MetadataImage,
  broker: BrokerImage,
  { wantFence, wantShutDown, currentMetadataOffset }: BrokerHeartbeatRequest,
  { registrationOffset, shutdownSeenByAll }: HeartbeatContext,
): BrokerState {
  const leads = () => leadsAnything(image, broker.id)
  switch (stateOf(broker)) {
    case 'FENCED':
      if (wantShutDown) return 'SHUT_DOWN'
      return !wantFence && currentMetadataOffset >= registrationOffset ? 'UNFENCED' : 'FENCED'
    case 'UNFENCED':
      if (wantFence) return wantShutDown ? 'SHUT_DOWN' : 'FENCED'
      if (!wantShutDown) return 'UNFENCED'
      return leads() ? 'CONTROLLED_SHUTDOWN' : 'SHUT_DOWN'
    default:
      return !leads() && shutdownSeenByAll ? 'SHUT_DOWN' : 'CONTROLLED_SHUTDOWN'
  }
}

/**
 * Returns the metadata records that move a broker to a new state. Their order ensures that a fenced broker never leads
 * a partition: leadership is removed before fencing, and granted after unfencing.
 */
function transition(
  image: MetadataImage,
  broker: BrokerImage,
  next: BrokerState,
  config: DecisionConfig,
): MetadataRecord[] {
  const { id } = broker
  switch (next) {
    case 'UNFENCED':
      if (!broker.fenced) return []
      return [registrationChange(broker, 0, { fenced: FLAG.OFF }), ...partitionChanges(image, id, 'RETURNS', config)]
    case 'CONTROLLED_SHUTDOWN': {
      const leaves = partitionChanges(image, id, 'LEAVES', config)
      if (broker.inControlledShutdown) return leaves
      return [registrationChange(broker, 1, { inControlledShutdown: FLAG.ON }), ...leaves]
    }
    default:
      return broker.fenced ? [] : fenceBroker(image, broker, config)
  }
}

/** Returns the records that move leadership away from a broker and fence it. */
export const fenceBroker = (image: MetadataImage, broker: BrokerImage, config: DecisionConfig): MetadataRecord[] => [
  ...partitionChanges(image, broker.id, 'LEAVES', config),
  registrationChange(broker, 0, { fenced: FLAG.ON }),
]

/**
 * Returns the metadata records for a heartbeat that reports failed log directories. First the affected replicas leave
 * their ISRs. Then the directories are removed from the broker's registration.
 */
function directoryFailures(
  image: MetadataImage,
  broker: BrokerImage,
  { offlineLogDirs }: BrokerHeartbeatRequest,
  config: DecisionConfig,
): MetadataRecord[] {
  if (image.features.metadataVersion < METADATA_VERSION.DIRECTORIES) return []
  const failed = broker.logDirs.filter((id) => offlineLogDirs.includes(id))
  if (failed.length === 0) return []
  const logDirs = broker.logDirs.filter((id) => !failed.includes(id))
  const changes = directoryChanges(image, broker.id, failed, config)
  // If all log directories have failed, do not update the broker's registration, since an empty `logDirs` would be read
  // as "unchanged". The broker shuts down anyway.
  return logDirs.length === 0 ? changes : [...changes, registrationChange(broker, 2, { logDirs })]
}

/**
 * Returns the metadata records that update a broker's list of cordoned log directories. A cordoned directory gets no
 * new replicas (KIP-1066). Returns no records if the heartbeat's `cordonedLogDirs` is null.
 */
function cordonChange(
  image: MetadataImage,
  broker: BrokerImage,
  { cordonedLogDirs }: BrokerHeartbeatRequest,
): MetadataRecord[] {
  if (cordonedLogDirs === null || image.features.metadataVersion < METADATA_VERSION.CORDONED_DIRS) return []
  const known = new Set(broker.cordonedLogDirs)
  if (cordonedLogDirs.length === known.size && cordonedLogDirs.every((id) => known.has(id))) return []
  return [registrationChange(broker, 3, { cordonedLogDirs })]
}

const roomChange = (broker: BrokerImage, { maxReplicas }: BrokerHeartbeatRequest): MetadataRecord[] =>
  maxReplicas < 0 || maxReplicas === broker.maxReplicas ? [] : [registrationChange(broker, 0, { maxReplicas })]

const registrationChange = (
  { id, epoch }: BrokerImage,
  version: number,
  change: {
    fenced?: number
    inControlledShutdown?: number
    logDirs?: string[]
    cordonedLogDirs?: string[]
    maxReplicas?: number
  },
): MetadataRecord =>
  record('BrokerRegistrationChangeRecord', version, { brokerId: id, brokerEpoch: BigInt(epoch), ...change })
