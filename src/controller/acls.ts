import type { CreateAclsRequest, CreateAclsResponse } from '../../protocol/api/30-create-acls.ts'
import type { DeleteAclsRequest, DeleteAclsResponse } from '../../protocol/api/31-delete-acls.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { parseAddressRange } from '../base/address-range.ts'
import { randomUuid } from '../base/random.ts'
import {
  ACL_CODES,
  type Acl,
  type AclEntry,
  type AclFilter,
  aclFilter,
  aclKey,
  aclsNamedBy,
  aclsOf,
  matchesAcl,
  problemOfAclFilter,
} from '../metadata/acls.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { type Decision, type DecisionContext, MAX_RECORDS } from './ports.ts'
import { Refusal } from './refusal.ts'

type Creation = CreateAclsRequest['creations'][number]

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION, CLUSTER_NAME } = ACL_CODES
/**
 * Limits on the work of one DeleteAcls request: how many times a filter may be compared with an ACL, and how many
 * matches there may be.
 */
const MAX_COMPARISONS = 2_000_000
const MAX_MATCHES = 100_000

/** Adds ACL entries. An entry that exists already, or that the request names twice, is reported as created. */
export function createAcls(
  image: MetadataImage,
  { creations }: CreateAclsRequest,
  { random }: DecisionContext,
): Decision<typeof CreateAclsResponse.Input> {
  const created = new Set<string>()
  const ids = new Set<string>()
  const records: MetadataRecord[] = []
  const results = creations.map((creation) => {
    const { resourcePatternType: patternType, ...rest } = creation
    const acl: Acl = { ...rest, patternType }
    const key = aclKey(acl)
    const isNew = !created.has(key) && !image.security.aclsByName.similarTo(acl).some((old) => matchesAcl(old, acl))
    const problem =
      problemOf(creation) ??
      problemOfHost(image, creation) ??
      (isNew && records.length === MAX_RECORDS ? tooMany : undefined)
    if (problem !== undefined) return { errorCode: problem.code, errorMessage: problem.message }
    if (isNew) {
      created.add(key)
      records.push(record('AccessControlEntryRecord', 0, { ...acl, id: newId(image, ids, random) }))
    }
    return { errorCode: ErrorCode.NONE, errorMessage: null }
  })
  return { records, response: { throttleTimeMs: 0, results } }
}

const invalid = (message: string): Refusal => new Refusal(ErrorCode.INVALID_REQUEST, message)
const tooMany = invalid(`the request changes more than ${MAX_RECORDS} ACLs`)

function newId({ security }: MetadataImage, ids: Set<string>, random: DecisionContext['random']): string {
  for (;;) {
    const id = randomUuid(random)
    if (ids.has(id) || security.acls.has(id)) continue
    ids.add(id)
    return id
  }
}

function problemOf({
  resourceType,
  resourceName,
  resourcePatternType,
  principal,
  operation,
  permissionType,
}: Creation) {
  if (resourceType <= RESOURCE_TYPE.ANY || resourceType > RESOURCE_TYPE.LAST)
    return invalid(`resource type ${resourceType} is not valid for an ACL`)
  if (resourcePatternType !== PATTERN_TYPE.LITERAL && resourcePatternType !== PATTERN_TYPE.PREFIXED)
    return invalid('the pattern type of an ACL must be LITERAL or PREFIXED')
  if (operation <= OPERATION.ANY || operation > OPERATION.LAST)
    return invalid(`operation ${operation} is not valid for an ACL`)
  if (permissionType !== PERMISSION.DENY && permissionType !== PERMISSION.ALLOW)
    return invalid('the permission type of an ACL must be ALLOW or DENY')
  if (resourceName === '') return invalid('the resource name is empty')
  if (resourceType === RESOURCE_TYPE.CLUSTER && resourceName !== CLUSTER_NAME)
    return invalid(`the resource name of the cluster must be ${CLUSTER_NAME}`)
  return principal.includes(':') ? undefined : invalid(`principal ${principal} has no type; use the form User:name`)
}

/**
 * Validates an ACL's host. A host with a slash must be a valid address range (KIP-1276). Any other host is accepted
 * unless it is empty.
 */
function problemOfHost({ features }: MetadataImage, { host }: Creation): Refusal | undefined {
  if (host === '') return invalid('the host is empty')
  if (!host.includes('/')) return undefined
  if (parseAddressRange(host) === undefined)
    return invalid(`host ${host} is not a valid address range; use the form 10.0.0.0/8`)
  if (features.metadataVersion >= METADATA_VERSION.ACL_ADDRESS_RANGES) return undefined
  return new Refusal(
    ErrorCode.UNSUPPORTED_VERSION,
    `an address range as host requires metadata.version ${METADATA_VERSION.ACL_ADDRESS_RANGES}`,
  )
}

/**
 * Deletes the ACLs that match the filters, and returns a separate result for each filter.
 *
 * @throws ProtocolError INVALID_REQUEST if more than MAX_RECORDS ACLs would be deleted, or if evaluating the filters
 *   exceeds MAX_COMPARISONS or MAX_MATCHES
 */
export function deleteAcls(
  image: MetadataImage,
  { filters }: DeleteAclsRequest,
): Decision<typeof DeleteAclsResponse.Input> {
  const removed = new Set<string>()
  const find = aclLookup(image)
  const filterResults = filters.map((requested) => {
    const filter = aclFilter(requested)
    const problem = problemOfAclFilter(filter)
    if (problem !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem, matchingAcls: [] }
    const matching = find(filter)
    for (const { id } of matching) removed.add(id)
    if (removed.size > MAX_RECORDS) throw new ProtocolError(tooMany.code, tooMany.message)
    const matchingAcls = matching.map(({ id: _, ...acl }) => ({
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      ...acl,
    }))
    return { errorCode: ErrorCode.NONE, errorMessage: null, matchingAcls }
  })
  const records = [...removed].map((id) => record('RemoveAccessControlEntryRecord', 0, { id }))
  return { records, response: { throttleTimeMs: 0, filterResults } }
}

/**
 * Returns a function that finds the ACLs matching a filter. That function indexes the ACLs only once, and limits the
 * total work across all its calls. A request can have thousands of filters, so use the same function for all of them.
 */
function aclLookup(image: MetadataImage): (filter: AclFilter) => readonly AclEntry[] {
  let all: readonly AclEntry[] | undefined
  let byPrincipal: ReadonlyMap<string, readonly AclEntry[]> | undefined
  const withAnyName = ({ principal }: AclFilter): readonly AclEntry[] => {
    all ??= [...aclsOf(image)]
    if (principal === null) return all
    byPrincipal ??= Map.groupBy(all, (acl) => acl.principal)
    return byPrincipal.get(principal) ?? []
  }
  let comparisons = 0
  let matches = 0
  return (filter) => {
    const candidates = exactCandidates(image, filter) ?? aclsNamedBy(image, filter) ?? withAnyName(filter)
    const matching = candidates.filter((acl) => matchesAcl(acl, filter))
    comparisons += candidates.length
    matches += matching.length
    if (comparisons <= MAX_COMPARISONS && matches <= MAX_MATCHES) return matching
    throw new ProtocolError(
      ErrorCode.INVALID_REQUEST,
      `the filters are compared with more than ${MAX_COMPARISONS} ACLs, or match more than ${MAX_MATCHES}; send fewer filters`,
    )
  }
}

/**
 * Looks up ACLs in an index. This is a fast path for filters with an exact resource name, principal and host. Returns
 * undefined for broader filters, including those with the pattern type MATCH.
 */
function exactCandidates({ security }: MetadataImage, filter: AclFilter): readonly AclEntry[] | undefined {
  const { resourceName, principal, host, patternType } = filter
  if (resourceName === null || principal === null || host === null || patternType === PATTERN_TYPE.MATCH)
    return undefined
  return security.aclsByName.similarTo({ ...filter, resourceName, principal, host })
}
