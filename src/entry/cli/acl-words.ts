import { ACL_CODES, SUPPORTED_OPERATIONS } from '../../metadata/acls.ts'
import { CommandError } from './common/command-error.ts'

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION, CLUSTER_NAME, WILDCARD } = ACL_CODES

type ResourceType = keyof typeof SUPPORTED_OPERATIONS

/** A resource pattern: a name, or a prefix of names. */
export interface Resource {
  readonly type: ResourceType
  readonly name: string
  readonly patternType: number
}

export interface Entry {
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

export type Acl = Entry & { readonly resourceType: number; readonly resourceName: string; readonly patternType: number }

export interface ResourceArguments {
  topic: string[]
  group: string[]
  cluster: boolean
  transactionalId: string[]
  delegationToken: string[]
  userPrincipal: string[]
  resourcePatternType: string
}

export interface EntryArguments extends ResourceArguments {
  allowPrincipal: string[]
  denyPrincipal: string[]
  allowHost: string[]
  denyHost: string[]
  operation: string[]
  producer: boolean
  consumer: boolean
  idempotent: boolean
}

export const nameIn = (codes: Readonly<Record<string, unknown>>, code: number): string =>
  Object.keys(codes).find((name) => codes[name] === code && name !== 'LAST') ?? String(code)

/** Returns a resource pattern as AdminClient prints it. */
export const patternText = (resourceType: number, name: string, patternType: number): string =>
  `ResourcePattern(resourceType=${nameIn(RESOURCE_TYPE, resourceType)}, name=${name}, ` +
  `patternType=${nameIn(PATTERN_TYPE, patternType)})`

export const resourceText = ({ type, name, patternType }: Resource): string =>
  patternText(RESOURCE_TYPE[type], name, patternType)

export const entryText = ({ principal, host, operation, permissionType }: Entry): string =>
  `(principal=${principal}, host=${host}, operation=${nameIn(OPERATION, operation)}, ` +
  `permissionType=${nameIn(PERMISSION, permissionType)})`

/** Returns an ACL with names in place of the protocol's codes. */
export const aclData = (acl: Acl) => ({
  resourceType: nameIn(RESOURCE_TYPE, acl.resourceType),
  name: acl.resourceName,
  patternType: nameIn(PATTERN_TYPE, acl.patternType),
  principal: acl.principal,
  host: acl.host,
  operation: nameIn(OPERATION, acl.operation),
  permissionType: nameIn(PERMISSION, acl.permissionType),
})

/**
 * Returns the resource patterns that the arguments name. Each has the pattern type given by --resource-pattern-type.
 */
export function resourcesOf(args: ResourceArguments): Resource[] {
  const patternType = PATTERN_TYPE[args.resourcePatternType.toUpperCase() as keyof typeof PATTERN_TYPE]
  const named: readonly [ResourceType, readonly string[]][] = [
    ['TOPIC', args.topic],
    ['GROUP', args.group],
    ['CLUSTER', args.cluster ? [CLUSTER_NAME] : []],
    ['TRANSACTIONAL_ID', args.transactionalId],
    ['DELEGATION_TOKEN', args.delegationToken],
    ['USER', args.userPrincipal],
  ]
  return named.flatMap(([type, names]) => names.map((name) => ({ type, name: name.trim(), patternType })))
}

/** Returns the ACLs named by the arguments: those that --producer and --consumer imply, or one for each --operation. */
export function bindingsOf(args: EntryArguments): { resource: Resource; entries: Entry[] }[] {
  const { producer, consumer, idempotent, operation } = args
  // Without --producer, --idempotent could grant every operation on the cluster. That is because --idempotent only adds
  // an ACL for the cluster, and it is --producer that limits this ACL to IdempotentWrite.
  if (idempotent && !producer) throw new CommandError('--idempotent needs --producer.')
  const resources = resourcesOf({ ...args, cluster: args.cluster || idempotent })
  if (resources.length === 0)
    throw new CommandError(
      'No resource given: add --topic, --group, --cluster, --transactional-id, --delegation-token or --user-principal.',
    )
  if ((producer || consumer) && operation.length > 0)
    throw new CommandError('--producer and --consumer choose the operations themselves: leave out --operation.')
  if (producer && args.topic.length === 0) throw new CommandError('--producer needs --topic.')
  if (consumer && (args.topic.length === 0 || args.group.length === 0))
    throw new CommandError('--consumer needs --topic and --group.')
  return resources.flatMap((resource) => {
    const operations =
      producer || consumer ? impliedOperations(resource.type, args) : operationsFor(resource.type, operation)
    return operations.length > 0 ? { resource, entries: entriesOf(args, operations) } : []
  })
}

/**
 * Returns the operations that --producer or --consumer allows on a resource type. They are the same as in kafka-acls.
 */
function impliedOperations(type: ResourceType, { producer, consumer, idempotent }: EntryArguments): number[] {
  const needed: string[] = []
  if (producer && type === 'TOPIC') needed.push('WRITE', 'DESCRIBE', 'CREATE')
  if (producer && type === 'TRANSACTIONAL_ID') needed.push('WRITE', 'DESCRIBE')
  if (producer && idempotent && type === 'CLUSTER') needed.push('IDEMPOTENT_WRITE')
  if (consumer && type === 'TOPIC') needed.push('READ', 'DESCRIBE')
  if (consumer && type === 'GROUP') needed.push('READ')
  return [...new Set(needed)].map((name) => OPERATION[name as keyof typeof OPERATION])
}

/**
 * Converts operation names, such as Read, DescribeConfigs or describe_configs, to their protocol codes. Returns the
 * code of ALL if no name is given.
 */
function operationsFor(type: ResourceType, words: readonly string[]): number[] {
  const names: readonly string[] = ['ALL', ...SUPPORTED_OPERATIONS[type]]
  const plain = (word: string) => word.replaceAll('_', '').toUpperCase()
  return (words.length > 0 ? words : ['ALL']).map((word) => {
    const name = names.find((name) => plain(name) === plain(word.trim()))
    if (name === undefined)
      throw new CommandError(`--operation ${word} does not apply to ${type}: choose one of ${names.join(', ')}.`)
    return OPERATION[name as keyof typeof OPERATION]
  })
}

function entriesOf(args: EntryArguments, operations: readonly number[]): Entry[] {
  const made = (principals: readonly string[], hosts: readonly string[], permissionType: number) =>
    principals.flatMap((principal) =>
      operations.flatMap((operation) =>
        (hosts.length > 0 ? hosts : [WILDCARD]).map((host) => ({
          principal,
          host: host.trim(),
          operation,
          permissionType,
        })),
      ),
    )
  return [
    ...made(args.allowPrincipal.map(principalOf), args.allowHost, PERMISSION.ALLOW),
    ...made(args.denyPrincipal.map(principalOf), args.denyHost, PERMISSION.DENY),
  ]
}

export function principalOf(text: string): string {
  const principal = text.trim()
  if (!/^[^:]+:./.test(principal)) throw new CommandError(`"${principal}" is not a principal: write it as User:name.`)
  return principal
}

/** Returns the fields of an ACL that name its resource pattern. */
export const patternOf = ({ type, name, patternType }: Resource) => ({
  resourceType: RESOURCE_TYPE[type],
  resourceName: name,
  patternType,
})
