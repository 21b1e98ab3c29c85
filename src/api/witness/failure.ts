import { API_KEY, type ApiKey, apiByKey } from '../../../protocol/api/index.ts'
import type { Denial } from '../../../protocol/denial.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { LOGIN } from '../../../protocol/observations.ts'
import { shortened } from '../../base/bounded.ts'
import { RESOURCE } from '../../metadata/image.ts'
import { EVERYTHING, type Right } from '../authorize.ts'
import { KEY_TYPE } from '../internal-topics.ts'
import { ownError } from './first-error.ts'

/** Describes a failed request, or a connection that was closed before the client had logged in. */
export interface Failure {
  /** The name of the error code, or the reason why the connection was closed. */
  readonly error: string
  readonly topic?: string | undefined
  readonly groupId?: string | undefined
  readonly transactionalId?: string | undefined
  readonly message?: string | undefined
  readonly denial?: Denial | undefined
  readonly mayCreate?: boolean | undefined
  /** True if the failure may have been caused by a fault that a test has injected. */
  readonly isInjected?: boolean
}

export const apiName = (key: number): string => apiByKey(key as ApiKey)?.name ?? `API ${key}`

/** Which groups, topics and transactional ids a client is allowed to see in the diagnostic data. */
export interface Rights {
  readonly group: Right
  readonly topic: Right
  readonly transactionalId: Right
  /** Whether the client may list the ACLs. */
  readonly acls?: () => boolean
}

type Subjects = Pick<Failure, 'topic' | 'groupId' | 'transactionalId' | 'message' | 'denial'>

export const isVisible = ({ topic, groupId, transactionalId }: Subjects, may: Rights): boolean =>
  (topic === undefined || may.topic(topic)) &&
  (groupId === undefined || may.group(groupId)) &&
  (transactionalId === undefined || may.transactionalId(transactionalId))

const CLAIMED_USER = / \(claimed user: .*/s

/** A message without a known subject may name anything, so it is left out where ACLs apply. That of a login stays. */
export function withVisibleMessage<One extends Subjects & { readonly api: string }>(whole: One, may: Rights): One {
  const one = whole.denial?.rule && !may.acls?.() ? { ...whole, denial: { ...whole.denial, rule: 'hidden' } } : whole
  // A claimed user may be a password that was typed into the wrong field.
  if (one.api === LOGIN && may.acls?.() === false) return { ...one, message: one.message?.replace(CLAIMED_USER, '') }
  const hasSubject = (one.topic ?? one.groupId ?? one.transactionalId) !== undefined
  const isHarmless = one.api === LOGIN || one.message === INJECTED
  return hasSubject || isHarmless || may.topic === EVERYTHING ? one : { ...one, message: undefined }
}

export const visibleOf = <One extends Subjects & { readonly api: string }>(all: readonly One[], may: Rights): One[] =>
  all.filter((one) => isVisible(one, may)).map((one) => withVisibleMessage(one, may))

/**
 * Error codes that are part of normal operation, not failures. They just tell the client to take its next step or to
 * retry shortly.
 */
const NORMAL_STEPS: ReadonlySet<number> = new Set([
  ErrorCode.MEMBER_ID_REQUIRED,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
  ErrorCode.ELECTION_NOT_NEEDED,
])

/**
 * Returns whether an error code is a normal step of the protocol, such as MEMBER_ID_REQUIRED in a JoinGroup response
 * (KIP-394).
 */
export const isNormalStep = (apiKey: number, code: number): boolean =>
  NORMAL_STEPS.has(code) ||
  // In a new cluster, the first FindCoordinator request gets COORDINATOR_NOT_AVAILABLE, because the coordinator's
  // internal topic is still being created.
  (apiKey === API_KEY.FIND_COORDINATOR && code === ErrorCode.COORDINATOR_NOT_AVAILABLE)

type Fields = { readonly [name: string]: unknown }

type NameOf = (topicId: string) => string | undefined

const resourceOf = ({ resourceType, resourceName }: Fields, type: number): unknown =>
  resourceType === type && resourceName

function topicOf(fields: Fields, nameOf: NameOf): unknown {
  const { name, topic, topicName, topicId } = fields
  return name || topic || topicName || resourceOf(fields, RESOURCE.TOPIC) || (topicId && nameOf(String(topicId)))
}

const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' && value ? shortened(value) : undefined

/**
 * Finds the first place in a response that has the error code `code`. Returns the error message, and the topic, group
 * id and transactional id that the error concerns.
 */
export function subjectOf(request: unknown, response: unknown, code: number, nameOf: NameOf) {
  const path = pathTo(response, code) ?? []
  const around = [...path, (request ?? {}) as Fields]
  const first = (read: (fields: Fields) => unknown, among = around) => among.map(read).map(textOf).find(Boolean)
  const [record] = (path[0]?.recordErrors ?? []) as Fields[]
  const keyOf = (type: number) =>
    (request as Fields | undefined)?.keyType === type ? first(({ key }) => key) : undefined
  return {
    topic: first((fields) => topicOf(fields, nameOf), path),
    groupId: first((fields) => fields.groupId || resourceOf(fields, RESOURCE.GROUP)) ?? keyOf(KEY_TYPE.GROUP),
    transactionalId:
      first((fields) => fields.transactionalId ?? fields.v3AndBelowTransactionalId) ?? keyOf(KEY_TYPE.TRANSACTION),
    message:
      textOf(record?.batchIndexErrorMessage) ?? textOf(path[0]?.errorMessage ?? path[0]?.acknowledgeErrorMessage),
  }
}

/**
 * Returns whether a response lists the topic `wanted`. `response` may be null, because a Produce request with acks=0
 * has no response.
 */
export function hasTopic(response: unknown, wanted: string, nameOf: NameOf): boolean {
  const { topics, responses, results, resultsByTopicV3AndBelow } = (response ?? {}) as Record<
    string,
    Fields[] | undefined
  >
  return (topics ?? responses ?? results ?? resultsByTopicV3AndBelow ?? []).some(
    (fields) => topicOf(fields, nameOf) === wanted,
  )
}

/**
 * Finds where the error `code` first occurs in a response. Returns the path from there up to the root, such as
 * `[partition, topic, response]`.
 */
function pathTo(value: unknown, code: number): Fields[] | undefined {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined
  if (ownError(value) === code) return [value as Fields]
  for (const inner of Array.isArray(value) ? value : Object.values(value)) {
    const path = pathTo(inner, code)
    if (path !== undefined) return Array.isArray(value) ? path : [...path, value as Fields]
  }
  return undefined
}

/** The message of a refusal in the journal that a test has injected. */
export const INJECTED = 'an injected fault'
