import type { DeleteTopicsRequest, DeleteTopicsResponse } from '../../protocol/api/20-delete-topics.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { type MetadataImage, RESOURCE } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { holdNoteOf, tieredTopics } from '../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../metadata/topic-names.ts'
import { type Decision, type DecisionContext, MAX_RECORDS } from './ports.ts'
import { Refusal } from './refusal.ts'
import { shuffle } from './replica-placement.ts'

type Response = typeof DeleteTopicsResponse.Input
type Result = Response['responses'][number]

/** A topic in a DeleteTopics request, which identifies it either by name or by id. */
interface Named {
  readonly name: string | null
  readonly topicId: string
}

/** The first DeleteTopics version that can identify topics by id. Earlier versions list the topics in `topicNames`. */
const IDS_SINCE = 6
/** The first version of DeleteTopics in which the response may have the error code TOPIC_DELETION_DISABLED. */
const DELETION_DISABLED_SINCE = 3

/** Deletes topics. Each topic succeeds or fails separately, and the results are in random order, as in Apache Kafka. */
export function deleteTopics(
  image: MetadataImage,
  request: DeleteTopicsRequest,
  version: number,
  context: DecisionContext,
): Decision<Response> {
  const named: readonly Named[] =
    version >= IDS_SINCE ? request.topics : request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }))
  const disabled = deletionDisabled(version, context)
  const records: MetadataRecord[] = []
  const endedHolds: MetadataRecord[] = []
  const results = distinct(image, named, context).map(({ topic, problem }): Result => {
    const found = disabled ?? problem ?? deleteTopic(image, topic, context)
    if (found instanceof Refusal) return refused(nameShown(image, topic, context), found)
    records.push(record('RemoveTopicRecord', 0, { topicId: found.id }))
    endedHolds.push(...endHold(image, found.id))
    return { name: found.name, topicId: found.id, errorCode: ErrorCode.NONE }
  })
  if (records.length > MAX_RECORDS) {
    const refusal = new Refusal(ErrorCode.POLICY_VIOLATION, `the request deletes more than ${MAX_RECORDS} topics`)
    return { records: [], response: { throttleTimeMs: 0, responses: named.map((topic) => refused(topic, refusal)) } }
  }
  const response = { throttleTimeMs: 0, responses: shuffle(results, context.random) }
  // The topics come first, so that they go in one batch, and none outlives its hold.
  return { records: [...records, ...endedHolds], response, mayBeSplit: true }
}

/** The note of a hold is a config of the brokers, so a RemoveTopicRecord leaves it. */
function endHold({ configs }: MetadataImage, topicId: string): MetadataRecord[] {
  const name = holdNoteOf(topicId)
  if (!configs.of(RESOURCE.BROKER, '').has(name)) return []
  return [record('ConfigRecord', 0, { resourceType: RESOURCE.BROKER, resourceName: '', name, value: null })]
}

function deletionDisabled(version: number, { config }: DecisionContext): Refusal | undefined {
  if (config['delete.topic.enable']) return undefined
  const code = version < DELETION_DISABLED_SINCE ? ErrorCode.INVALID_REQUEST : ErrorCode.TOPIC_DELETION_DISABLED
  return new Refusal(code, 'delete.topic.enable is false')
}

/**
 * Returns one entry for each topic in a DeleteTopics request. If the request lists a topic more than once, by name or
 * by id, the topic's entry carries an INVALID_REQUEST error.
 */
function distinct(
  image: MetadataImage,
  named: readonly Named[],
  { access }: DecisionContext,
): { topic: Named; problem: Refusal | undefined }[] {
  // Resolve names to ids, to catch a topic that is listed once by name and once by id. Do this only for authorized
  // clients, because the resulting error reveals which id belongs to the name.
  const idOf = (name: string) =>
    access.mayDescribe(name) && access.mayDelete(name) ? image.topics.byName.get(name)?.id : undefined
  const seen = new Map<string, { topic: Named; problem: Refusal | undefined }>()
  named.forEach((topic, place) => {
    const malformed = problemOfNaming(topic)
    const id = topic.name === null ? topic.topicId : (idOf(topic.name) ?? `name:${topic.name}`)
    const key = malformed ? `malformed:${place}` : id
    const problem = seen.has(key)
      ? new Refusal(ErrorCode.INVALID_REQUEST, 'the request names this topic more than once')
      : malformed
    seen.set(key, { topic, problem })
  })
  return [...seen.values()]
}

function problemOfNaming({ name, topicId }: Named): Refusal | undefined {
  if (name === null && topicId === ZERO_UUID) {
    return new Refusal(ErrorCode.INVALID_REQUEST, 'the request gives neither name nor id of the topic')
  }
  if (name === null || topicId === ZERO_UUID) return undefined
  return new Refusal(ErrorCode.INVALID_REQUEST, 'the request gives both name and id of the topic')
}

function deleteTopic(
  image: MetadataImage,
  { name, topicId }: Named,
  { access }: DecisionContext,
): { id: string; name: string } | Refusal {
  const topic = name === null ? image.topics.byId.get(topicId) : image.topics.byName.get(name)
  // Check the DESCRIBE permission first, so that a client without it cannot learn whether the topic exists.
  if (name !== null && !access.mayDescribe(name)) return unauthorized
  if (topic === undefined) return name === null ? unknownId : unknownName
  if (!access.mayDelete(topic.name)) return unauthorized
  return topic.name === REMOTE_METADATA_TOPIC && tieredTopics(image).length > 0 ? listsRemoteRecords : topic
}

/** Apache Kafka allows this deletion. */
const listsRemoteRecords = new Refusal(
  ErrorCode.POLICY_VIOLATION,
  'the records in tiered storage would become unreachable; delete the tiered topics first',
)
const unauthorized = new Refusal(ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'not allowed to delete the topic')
const unknownId = new Refusal(ErrorCode.UNKNOWN_TOPIC_ID, 'no topic with this id exists')
const unknownName = new Refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'the topic does not exist')

/**
 * Returns the topic name and id for the response. A client that sent only the id needs DESCRIBE permission to learn the
 * name.
 */
function nameShown(image: MetadataImage, { name, topicId }: Named, { access }: DecisionContext): Named {
  const known = image.topics.byId.get(topicId)?.name
  return { name: name ?? (known !== undefined && access.mayDescribe(known) ? known : null), topicId }
}

const refused = ({ name, topicId }: Named, { code, message }: Refusal): Result => ({
  name,
  topicId,
  errorCode: code,
  errorMessage: message,
})
