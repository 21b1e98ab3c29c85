import { isLookingClient, isLookingGroup } from '../../../clients/identity.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { topicsOf } from '../groups.ts'
import { SimilarNames } from '../similar-names.ts'
import type { Survey } from '../survey.ts'
import { clientSubject, count, duration } from '../words.ts'
import { CREATION_MS, MAX_COMPARED, subscriptions } from './subscriptions.ts'

const ADVICE =
  'Give producers and consumers the same name. With auto.create.topics.enable=false a misspelled name fails ' +
  'instead of creating a topic.'

/** Finds topics that a client has accidentally created by misspelling the name of another topic. */
export async function twinTopics(survey: Survey): Promise<Finding[]> {
  const ofConsumers = waitingAtTwin(survey)
  const named = new Set(ofConsumers.map(({ twin }) => twin))
  return [...ofConsumers.map(({ finding }) => finding), ...(await writingToTwin(survey, named))]
}

/** Returns the number of records ever written to a topic; NaN if the offsets of a partition are unknown. */
const written = ({ topics, spans }: Survey, topic: string): number =>
  topics
    .get(topic)
    ?.partitions.reduce(
      (sum, { partitionIndex: partition }) => sum + (spans.get(partitionKey({ topic, partition }))?.end ?? NaN),
      0,
    ) ?? NaN

/**
 * Finds likely typos in topic names: a group subscribes to a topic that has always been empty, while a similarly named
 * topic has records.
 */
function waitingAtTwin(survey: Survey): { finding: Finding; twin: string }[] {
  // An auto-created topic may be the result of a typo. If the list of auto-created topics is incomplete, suspect every
  // topic.
  const mayBeAccident = (topic: string) => !survey.hasAllHistory || survey.autoCreated.has(topic)
  const waiting = subscriptions(survey).filter(({ topic }) => written(survey, topic) === 0)
  const filled = waiting.length > 0 ? [...survey.topics.keys()].filter((topic) => written(survey, topic) > 0) : []
  const [all, accidents] = [new SimilarNames(filled), new SimilarNames(filled.filter(mayBeAccident))]
  const suspects = waiting.filter(({ topic }) => mayBeAccident(topic) || survey.autoCreated.size > 0)
  return survey.firstOf(suspects, MAX_COMPARED, 'empty topic').flatMap(({ group, topic }) => {
    const twin = (mayBeAccident(topic) ? all : accidents).of(topic).find((name) => !topicsOf(group).has(name))
    if (twin === undefined) return []
    const finding: Finding = {
      kind: 'twin-topic',
      severity: 'warning',
      summary: `Group ${group.groupId} waits at the empty topic ${topic}, while the records are in ${twin}.`,
      evidence: [
        `Topic ${topic} has never had a record.`,
        `Topic ${twin} has had ${count(written(survey, twin), 'record')}.`,
      ],
      advice: ADVICE,
      groupId: group.groupId,
      topic,
    }
    return { finding, twin }
  })
}

/**
 * Finds producers that probably misspell a topic name, such as `ordres` for `orders`. The symptom is an auto-created
 * topic that no consumer reads, next to a topic with a similar name.
 */
async function writingToTwin(survey: Survey, named: ReadonlySet<string>): Promise<Finding[]> {
  const { autoCreated, clients, topics, nowMs } = survey
  const filled = [...autoCreated.values()].filter(
    ({ topic, atMs }) => nowMs - atMs >= CREATION_MS && !named.has(topic) && written(survey, topic) > 0,
  )
  if (filled.length === 0) return []
  const uses = [
    ...clients.flatMap(({ clientId, reads }) => (isLookingClient(clientId) ? [] : reads)),
    ...Array.from(survey.consumers.readings.values(), ([first]) => first!.began),
    ...(await survey.offsets()),
  ]
  const read = new Set(uses.map(({ topic }) => topic))
  const isRead = (topic: string) => read.has(topic) || !survey.groupsOf(topic).every(isLookingGroup)
  const meant = new SimilarNames([...topics.keys()].filter((topic) => isRead(topic) || !autoCreated.has(topic)))
  const unread = filled.filter(({ topic }) => !isRead(topic))
  return survey.firstOf(unread, MAX_COMPARED, 'unread topic').flatMap(({ topic, clientId, atMs }): Finding | [] => {
    const [twin] = meant.of(topic)
    if (twin === undefined) return []
    return {
      kind: 'twin-topic',
      severity: 'warning',
      summary: `${clientSubject(clientId)} has created topic ${topic}, which no consumer reads, beside topic ${twin}.`,
      evidence: [
        `The topic was created automatically ${duration(nowMs - atMs)} ago, when the client asked for it.`,
        `It has had ${count(written(survey, topic), 'record')}.`,
      ],
      advice: ADVICE,
      clientId,
      topic,
    }
  })
}
