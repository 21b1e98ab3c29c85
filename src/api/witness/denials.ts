// Works out from a refused request which right its user lacks. The handlers note nothing, so an allowed request costs
// no more, and a denial by the controller is explained like any other.
import type { FetchRequest } from '../../../protocol/api/01-fetch.ts'
import type { CreateDelegationTokenResponse } from '../../../protocol/api/38-create-delegation-token.ts'
import type { ConsumerGroupHeartbeatRequest } from '../../../protocol/api/68-consumer-group-heartbeat.ts'
import type { StreamsGroupHeartbeatRequest } from '../../../protocol/api/88-streams-group-heartbeat.ts'
import type { Denial } from '../../../protocol/denial.ts'
import { shortened } from '../../base/bounded.ts'
import type { ClientConnection } from '../../base/request.ts'
import { ACL_CODES } from '../../metadata/acls.ts'
import type { Authorizer, Operation, Requester, ResourceType } from '../../security/authorizer.ts'
import { parsePrincipal, principalText } from '../../security/principal.ts'
import { textOf } from '../delegation-tokens.ts'
import type { ClusterAccess } from '../handler.ts'
import { fetcherOf } from '../of-cluster.ts'
import { topicsOfTopology } from '../streams-topics.ts'
import type { Failure } from './failure.ts'

const { CLUSTER_NAME } = ACL_CODES

const ON_CONFIGS = {
  DescribeConfigs: ['DESCRIBE_CONFIGS'],
  AlterConfigs: ['ALTER_CONFIGS'],
  IncrementalAlterConfigs: ['ALTER_CONFIGS'],
} as const

const each = (operation: Operation, apis: string) =>
  Object.fromEntries(apis.split(' ').map((api) => [api, [operation]]))

/**
 * The operations that an API may need on a type of resource. An API that is not listed needs DESCRIBE, or on the
 * cluster what its handler declares. test/api/authorization.long.test.ts holds this table against the handlers.
 */
const NEEDS: { readonly [Type in ResourceType]?: Readonly<Record<string, readonly Operation[]>> } = {
  TOPIC: {
    ...ON_CONFIGS,
    ...each('WRITE', 'Produce AddPartitionsToTxn'),
    ...each('READ', 'Fetch OffsetCommit TxnOffsetCommit OffsetDelete DescribeProducers'),
    ...each('READ', 'ShareFetch ShareAcknowledge AlterShareGroupOffsets DeleteShareGroupOffsets'),
    Metadata: ['DESCRIBE', 'CREATE'],
    CreateTopics: ['CREATE'],
    CreatePartitions: ['ALTER'],
    DeleteTopics: ['DELETE', 'DESCRIBE'],
    DeleteRecords: ['DELETE'],
  },
  GROUP: {
    ...ON_CONFIGS,
    ...each('READ', 'JoinGroup SyncGroup Heartbeat LeaveGroup OffsetCommit AddOffsetsToTxn TxnOffsetCommit'),
    ...each('READ', 'ConsumerGroupHeartbeat StreamsGroupHeartbeat StreamsGroupTopologyDescriptionUpdate'),
    ...each('READ', 'ShareGroupHeartbeat ShareFetch ShareAcknowledge AlterShareGroupOffsets'),
    ...each('DELETE', 'DeleteGroups OffsetDelete DeleteShareGroupOffsets'),
  },
  TRANSACTIONAL_ID: each('WRITE', 'Produce InitProducerId AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn'),
  CLUSTER: {
    ...ON_CONFIGS,
    ...each('CLUSTER_ACTION', 'Fetch FindCoordinator AddPartitionsToTxn'),
    // Some requests of our own travel in DescribeConfigs.
    DescribeConfigs: ['DESCRIBE_CONFIGS', 'ALTER'],
    InitProducerId: ['IDEMPOTENT_WRITE'],
    WriteTxnMarkers: ['ALTER'],
  },
  USER: { CreateDelegationToken: ['CREATE_TOKENS'] },
}

const SUBJECTS = { TOPIC: 'topic', GROUP: 'groupId', TRANSACTIONAL_ID: 'transactionalId' } as const

export interface DeniedRequest {
  readonly api: string
  readonly clusterAccess: ClusterAccess
  readonly connection: ClientConnection
  /** Undefined if it went to the controller without being decoded. */
  readonly request: unknown
  readonly response: unknown
}

interface Need {
  readonly operation: Operation
  readonly resourceType: ResourceType
  readonly name: string | undefined
}

/** Adds the denial to a failure. The resource becomes one of its subjects, which decide who may see it. */
export function withDenial(authorizer: Authorizer | undefined, failure: Failure, denied: DeniedRequest): Failure {
  const { api, connection } = denied
  const requester = { principal: connection.principal, host: connection.remote.host }
  const needs = needsOf(failure, denied)
  const lacking = needs.find((need) => isAllowed(authorizer, requester, api, need) === false)
  const { operation, resourceType, name: fullName } = lacking ?? needs[0]!
  const name = fullName && shortened(fullName)
  const rule = lacking && authorizer?.denyRuleOf(requester, operation, resourceType, fullName!)
  const denial: Denial = {
    ...{ principal: shortened(principalText(requester.principal)), host: requester.host },
    ...{ operation, resourceType, name },
    ...(lacking ? rule && { rule } : { isUnconfirmed: true }),
  }
  const subject = SUBJECTS[resourceType as keyof typeof SUBJECTS]
  return { ...failure, ...(subject && name && { [subject]: name }), denial }
}

/** Returns an earlier denial as the ACLs decide it now. */
export function rechecked(authorizer: Authorizer | undefined, api: string, denial: Denial): Denial {
  const principal = parsePrincipal(denial.principal)
  if (denial.isUnconfirmed || principal === undefined) return denial
  const [requester, need] = [{ principal, host: denial.host }, denial as Need]
  if (isAllowed(authorizer, requester, api, need)) return { ...denial, rule: undefined, isLifted: true }
  return { ...denial, rule: authorizer?.denyRuleOf(requester, need.operation, need.resourceType, need.name!) }
}

/** Returns undefined if this node cannot tell. */
function isAllowed(authorizer: Authorizer | undefined, requester: Requester, api: string, need: Need) {
  const { operation, resourceType, name } = need
  if (!authorizer?.isLoaded || name === undefined) return undefined
  if (authorizer.isAllowed(requester, operation, resourceType, name)) return true
  if (operation === 'IDEMPOTENT_WRITE') return authorizer.isAllowedSomewhere(requester, 'WRITE', 'TOPIC')
  const onCluster = api === 'DeleteTopics' ? 'DELETE' : operation === 'CREATE' ? operation : undefined
  return onCluster !== undefined && authorizer.isAllowed(requester, onCluster, 'CLUSTER', CLUSTER_NAME)
}

/** Returns at least one. */
function needsOf(failure: Failure, denied: DeniedRequest): Need[] {
  const { api, clusterAccess } = denied
  const [resourceType, names] = resourcesOf(failure, denied)
  const isDeclared = resourceType === 'CLUSTER' && clusterAccess !== 'per resource' && clusterAccess !== 'none'
  const operations = isDeclared ? [clusterAccess] : (NEEDS[resourceType]?.[api] ?? (['DESCRIBE'] as const))
  return (names.length > 0 ? names : [undefined]).flatMap((name) =>
    operations.map((operation) => ({ operation, resourceType, name })),
  )
}

function resourcesOf(
  { error, topic, groupId, transactionalId }: Failure,
  { api, request, response }: DeniedRequest,
): [ResourceType, readonly (string | undefined)[]] {
  const isOfFollower = api === 'Fetch' && fetcherOf(request as FetchRequest).isBroker
  switch (isOfFollower || error) {
    case 'TOPIC_AUTHORIZATION_FAILED':
      return ['TOPIC', topic === undefined ? subscribedTopics(request) : [topic]]
    case 'GROUP_AUTHORIZATION_FAILED':
      return ['GROUP', [groupId]]
    case 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED':
      return ['TRANSACTIONAL_ID', [transactionalId]]
    case 'DELEGATION_TOKEN_AUTHORIZATION_FAILED':
      return ['USER', [textOf(response as CreateDelegationTokenResponse)]]
    default:
      return ['CLUSTER', [CLUSTER_NAME]]
  }
}

/** The response to a heartbeat does not say which topic is denied. */
function subscribedTopics(request: unknown): readonly string[] {
  const { subscribedTopicNames, topology } = (request ?? {}) as Partial<
    ConsumerGroupHeartbeatRequest & StreamsGroupHeartbeatRequest
  >
  return subscribedTopicNames ?? topicsOfTopology(topology)
}
