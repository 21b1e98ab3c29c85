import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { Access } from '../controller/ports.ts'
import { ACL_CODES, SUPPORTED_OPERATIONS } from '../metadata/acls.ts'
import { RESOURCE } from '../metadata/image.ts'
import type { Authorizer, Operation, ResourceType } from '../security/authorizer.ts'
import { IN_PROCESS, type RequestContext } from './handler.ts'

export interface Authorizing {
  readonly authorizer?: Authorizer | undefined
}
/** Returns whether the client may perform an operation on the resource with this name. */
export type Right = (name: string) => boolean

const { CLUSTER_NAME, OPERATION } = ACL_CODES
const { NONE, CLUSTER_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED } = ErrorCode

const REFUSED = {
  CLUSTER: CLUSTER_AUTHORIZATION_FAILED,
  GROUP: GROUP_AUTHORIZATION_FAILED,
  TOPIC: TOPIC_AUTHORIZATION_FAILED,
  TRANSACTIONAL_ID: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
} as const
type Guarded = keyof typeof REFUSED

/** A permission check that allows every resource name. */
export const EVERYTHING: Right = () => true

/**
 * Returns the authorizer for a request, or undefined if everything is allowed. That is the case if no authorizer is
 * configured, or if the request comes from this process.
 */
const authorizerFor = ({ authorizer }: Authorizing, { connection }: RequestContext) =>
  authorizer === undefined || connection === IN_PROCESS ? undefined : authorizer

const requesterOf = ({ connection }: RequestContext) => ({
  principal: connection.principal,
  host: connection.remote.host,
})

export function rightTo(
  services: Authorizing,
  context: RequestContext,
  operation: Operation,
  type: ResourceType,
): Right {
  const authorizer = authorizerFor(services, context)
  if (authorizer === undefined) return EVERYTHING
  const requester = requesterOf(context)
  return (name) => authorizer.isAllowed(requester, operation, type, name)
}

export const mayOnCluster = (services: Authorizing, context: RequestContext, operation: Operation): boolean =>
  rightTo(services, context, operation, 'CLUSTER')(CLUSTER_NAME)

/**
 * Returns whether the client may perform the operation on at least one topic (KIP-679). That topic does not have to
 * exist.
 */
export function mayOnAnyTopic(services: Authorizing, context: RequestContext, operation: Operation): boolean {
  const authorizer = authorizerFor(services, context)
  return authorizer === undefined || authorizer.isAllowedSomewhere(requesterOf(context), operation, 'TOPIC')
}

/** Fails the whole request unless the client is authorized. @throws ProtocolError */
export function demand(
  services: Authorizing,
  context: RequestContext,
  operation: Operation,
  type: Guarded,
  name: string = CLUSTER_NAME,
): void {
  if (!rightTo(services, context, operation, type)(name)) throw new ProtocolError(REFUSED[type])
}

/**
 * Splits the items of a request into allowed items and refused items. An item is allowed without a check if `nameOf`
 * returns undefined for it, as happens for an unknown topic id.
 */
export function split<T>(
  items: readonly T[],
  may: Right,
  nameOf: (item: T) => string | undefined,
): [allowed: T[], refused: T[]] {
  if (may === EVERYTHING) return [items as T[], []]
  const allowed: T[] = []
  const refused: T[] = []
  for (const item of items) {
    const name = nameOf(item)
    if (name === undefined || may(name)) allowed.push(item)
    else refused.push(item)
  }
  return [allowed, refused]
}

/**
 * Returns the permission checks that the controller runs before it creates or deletes topics for this client. A client
 * with CREATE or DELETE permission on the cluster may perform that operation on every topic.
 */
export function topicAccess(services: Authorizing, context: RequestContext): Access {
  const right = (operation: Operation, onCluster: Operation): Right => {
    const may = rightTo(services, context, operation, 'TOPIC')
    return (topic) => mayOnCluster(services, context, onCluster) || may(topic)
  }
  return {
    mayCreate: right('CREATE', 'CREATE'),
    mayDelete: right('DELETE', 'DELETE'),
    mayDescribe: right('DESCRIBE', 'DELETE'),
    mayDescribeConfigs: rightTo(services, context, 'DESCRIBE_CONFIGS', 'TOPIC'),
    mayRestore: () => mayOnCluster(services, context, 'CLUSTER_ACTION'),
  }
}

interface ConfigResource {
  readonly resourceType: number
  readonly resourceName: string
}

/**
 * Returns a function that authorizes access to a resource's configs, giving NONE or an error code. Topics and groups
 * are checked against their own ACLs. All other resources are checked against the cluster's ACLs.
 */
export function refusalOfConfigs(
  services: Authorizing,
  context: RequestContext,
  operation: Operation,
): (resource: ConfigResource) => ErrorCode {
  return ({ resourceType, resourceName }) => {
    const type = resourceType === RESOURCE.TOPIC ? 'TOPIC' : resourceType === RESOURCE.GROUP ? 'GROUP' : 'CLUSTER'
    const name = type === 'CLUSTER' ? CLUSTER_NAME : resourceName
    return rightTo(services, context, operation, type)(name) ? NONE : REFUSED[type]
  }
}

/** Returns the operations that the client may perform on a resource, as a bit field (KIP-430). */
export function authorizedOperations(
  services: Authorizing,
  context: RequestContext,
  type: 'TOPIC' | 'GROUP' | 'CLUSTER',
  name: string = CLUSTER_NAME,
): number {
  const allowed = (SUPPORTED_OPERATIONS[type] as readonly Operation[]).filter((operation) =>
    rightTo(services, context, operation, type)(name),
  )
  return allowed.reduce((sum, operation) => sum + 2 ** OPERATION[operation], 0)
}

/**
 * Returns the operations that the client may perform on the cluster, as a bit field. Returns 0 if the client lacks the
 * DESCRIBE permission on the cluster.
 */
export const authorizedOnCluster = (services: Authorizing, context: RequestContext): number =>
  mayOnCluster(services, context, 'DESCRIBE') ? authorizedOperations(services, context, 'CLUSTER') : 0
