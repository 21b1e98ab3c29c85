import { ErrorCode } from '../../../../protocol/errors.ts'
import { lookUpTopics } from '../../client/topics.ts'
import type { Finding } from '../finding.ts'
import { topicsOf } from '../groups.ts'
import { SimilarNames } from '../similar-names.ts'
import type { Survey } from '../survey.ts'
import { clientSubject, clientsText, duration } from '../words.ts'

/**
 * A missing topic is reported only after this delay, because a producer or a setup script may be about to create the
 * topic.
 */
export const CREATION_MS = 10_000
/**
 * The maximum number of topic names to check for typos. The limit is needed because each name must be compared with the
 * names of the existing topics.
 */
export const MAX_COMPARED = 200

/**
 * Lists the groups' subscriptions as `{ group, topic }` pairs. A group must have been stable for a few seconds to be
 * included, because the topics of a new group may not have been created yet.
 */
export const subscriptions = (survey: Survey) =>
  [...survey.groups.values()]
    .filter((group) => survey.isSettled(group, CREATION_MS))
    .flatMap((group) => Array.from(topicsOf(group), (topic) => ({ group, topic })))

/** Finds subscriptions to topics that do not exist, and requests for a misspelled topic. */
export async function missingTopics(survey: Survey): Promise<Finding[]> {
  const { topics, nowMs } = survey
  const unlisted = subscriptions(survey).filter(({ topic }) => !topics.has(topic))
  const subscribed = survey.firstOf(unlisted, MAX_COMPARED, 'subscription')
  const asked = survey.clients
    .flatMap(({ clientId, unknownTopics = [] }) => unknownTopics.map((unknown) => ({ clientId, ...unknown })))
    .filter(({ topic, sinceMs }) => !topics.has(topic) && nowMs - sinceMs >= CREATION_MS)
  const missing = await unknownOf(
    survey,
    subscribed.map(({ topic }) => topic),
  )
  const similarNames = new SimilarNames(subscribed.length + asked.length > 0 ? topics.keys() : [])
  const ofGroups = subscribed.flatMap(({ group: { groupId, members }, topic }): Finding | [] => {
    if (!missing.has(topic)) return []
    const [twin] = similarNames.of(topic)
    const clientIds = members.filter((member) => member.topics.includes(topic)).map(({ clientId }) => clientId)
    return {
      kind: 'missing-topic',
      severity: 'error',
      summary: `Group ${groupId} subscribes to topic ${topic}, which does not exist.`,
      evidence: [`The subscription is that of ${clientsText(clientIds)}.`, ...(twin ? [`Topic ${twin} exists.`] : [])],
      advice: twin ? `Subscribe to ${twin}, if that is the topic you mean.` : '',
      command: twin ? undefined : `Correct the name, or create the topic: ${survey.client.commands.createTopic(topic)}`,
      groupId,
      topic,
    }
  })
  // Next, look at the nonexistent topics that individual clients have asked for. The topics in `missing` were already
  // reported above.
  const byTopic = new Map(asked.filter(({ topic }) => !missing.has(topic)).map((one) => [one.topic, one]))
  const ofClients = survey
    .firstOf([...byTopic.values()], MAX_COMPARED, 'missing topic')
    .flatMap(({ clientId, topic, sinceMs }): Finding | [] => {
      const [twin] = similarNames.of(topic)
      // Report the unknown topic only if an existing topic has a similar name, which suggests a typo. Otherwise the
      // client may simply have been checking whether the topic exists.
      if (twin === undefined) return []
      return {
        kind: 'missing-topic',
        key: [topic],
        severity: 'warning',
        summary: `${clientSubject(clientId)} has asked for topic ${topic}, which does not exist.`,
        evidence: [`It first asked ${duration(nowMs - sinceMs)} ago.`, `Topic ${twin} exists.`],
        advice: `Use ${twin}, if that is the topic you mean.`,
        clientId,
        topic,
      }
    })
  return [...ofGroups, ...ofClients]
}

/**
 * Returns the topics in `names` that do not exist. The broker is asked for each topic by name, because a listing of all
 * topics omits topics that are hidden by ACLs.
 */
async function unknownOf({ client }: Survey, names: readonly string[]): Promise<Set<string>> {
  const topics = await lookUpTopics(client, names)
  const codes: number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_TOPIC_EXCEPTION]
  return new Set(topics.filter(({ errorCode }) => codes.includes(errorCode)).map(({ name }) => name))
}
