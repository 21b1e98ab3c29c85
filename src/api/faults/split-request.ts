import { FetchRequest } from '../../../protocol/api/01-fetch.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Handler } from '../handler.ts'

type Fields = { readonly [name: string]: unknown }

/** Returns whether a fault matches a partition. `partition` is undefined for a request that names only topics. */
export type IsMeant = (topic: string, partition: number | undefined) => boolean

/**
 * Returns the name of a topic in a request. For newer API versions, the name has to be looked up, because the request
 * contains only the topic's id.
 */
export type NameOf = (topic: Fields) => string

/** Names of the fields that identify a topic in a request. */
export const TOPIC_KEYS = ['name', 'topic', 'topicId']
/** Names of the fields that list the partitions of a topic in a request. */
export const PARTITION_LISTS = ['partitions', 'partitionData', 'partitionIndexes']
/** The field in which older versions of DeleteTopics list their topics, as plain names. */
const TOPIC_NAMES = 'topicNames'
const SESSIONLESS = { sessionId: 0, sessionEpoch: -1 }
const NO_WAIT = { maxWaitMs: 0, minBytes: 0 }

/**
 * Splits a request into two requests of the same API. `meant` has the partitions that the fault matches. `rest` has the
 * other partitions, and is undefined if there are none. Returns undefined if the fault matches no partition.
 */
export function splitRequest(
  request: unknown,
  isMeant: IsMeant,
  nameOf: NameOf,
): { readonly meant: unknown; readonly rest: unknown } | undefined {
  const [meant, rest] = [{ ...(request as Fields) }, { ...(request as Fields) }] as Record<string, unknown>[]
  let [hasMeant, hasRest] = [false, false]
  for (const [field, value] of Object.entries(request as Fields)) {
    if (field === TOPIC_NAMES && Array.isArray(value)) {
      meant![field] = value.filter((name) => isMeant(name, undefined))
      rest![field] = value.filter((name) => !isMeant(name, undefined))
      hasMeant ||= (meant![field] as unknown[]).length > 0
      hasRest ||= (rest![field] as unknown[]).length > 0
    }
    if (!isTopicList(value)) continue
    const parts = value.map((topic) => splitTopic(topic, (partition) => isMeant(nameOf(topic), partition)))
    meant![field] = parts.flatMap(([one]) => one ?? [])
    rest![field] = parts.flatMap(([, other]) => other ?? [])
    hasMeant ||= parts.some(([one]) => one !== undefined)
    hasRest ||= parts.some(([, other]) => other !== undefined)
  }
  return hasMeant ? { meant, rest: hasRest ? rest : undefined } : undefined
}

const isTopicList = (value: unknown): value is readonly Fields[] =>
  Array.isArray(value) &&
  value.length > 0 &&
  value.every((item) => typeof item === 'object' && item !== null && TOPIC_KEYS.some((key) => key in item))

type Parts = readonly [meant: Fields | undefined, rest: Fields | undefined]

function splitTopic(topic: Fields, isMeant: (partition: number | undefined) => boolean): Parts {
  const field = PARTITION_LISTS.find((name) => Array.isArray(topic[name]))
  if (field === undefined) return isMeant(undefined) ? [topic, undefined] : [undefined, topic]
  const partitions = topic[field] as readonly unknown[]
  const chosen = partitions.filter((partition) => isMeant(indexOf(partition)))
  const others = partitions.filter((partition) => !chosen.includes(partition))
  return [
    chosen.length > 0 ? { ...topic, [field]: chosen } : undefined,
    others.length > 0 ? { ...topic, [field]: others } : undefined,
  ]
}

function indexOf(partition: unknown): number | undefined {
  if (typeof partition === 'number') return partition
  const { index, partition: own, partitionIndex } = partition as Record<string, number | undefined>
  return index ?? own ?? partitionIndex
}

/**
 * Merges two responses. `refused` covers the partitions that get an injected error, and `rest` covers the remainder of
 * the request. Lists are concatenated, and other fields are taken from `rest`.
 */
export function mergeResponses(refused: unknown, rest: unknown): unknown {
  const merged: Record<string, unknown> = { ...(refused as Fields), ...(rest as Fields) }
  for (const [field, value] of Object.entries(refused as Fields)) {
    const other = (rest as Fields)[field]
    if (Array.isArray(value) && Array.isArray(other)) merged[field] = [...value, ...other]
  }
  return merged
}

/**
 * The fields of a Fetch response that ends the fetch session, so that the client's next Fetch lists all its partitions.
 */
export const FETCH_SESSION_ENDED = { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND, sessionId: 0, responses: [] }

/**
 * Rewrites a Fetch request so that it uses no fetch session (KIP-227). An incremental Fetch cannot be rewritten,
 * because it does not list all its partitions, so the result is then undefined. Other requests are returned unchanged.
 */
export function withoutFetchSession({ key }: Handler, request: unknown): unknown {
  if (key !== FetchRequest.key) return request
  return (request as FetchRequest).sessionEpoch > 0 ? undefined : { ...(request as FetchRequest), ...SESSIONLESS }
}

/**
 * Returns a copy of a Fetch request that does not wait for records, so that an injected error reaches the client at
 * once. Other requests are returned unchanged.
 */
export const atOnce = ({ key }: Handler, request: unknown): unknown =>
  key === FetchRequest.key ? { ...(request as FetchRequest), ...NO_WAIT } : request
