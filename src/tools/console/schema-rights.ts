// The registry has no ACLs, and the console reads it with its own login. So the user's ACLs on topics decide.
import { ErrorCode } from '../../../protocol/errors.ts'
import { HttpError } from '../../http/routes.ts'
import { ACL_CODES } from '../../metadata/acls.ts'
import type { Client } from '../client/client.ts'
import { clusterOperations } from '../client/cluster-info.ts'
import { lookUpTopics } from '../client/topics.ts'
import { isSubject, PARTS } from '../records/stated-formats.ts'
import { type Call, registryOf } from './endpoint.ts'

const MAX_TOPIC_LENGTH = 249
const TOPICS_AT_ONCE = 1000

/** A subject that is not named after a topic counts as a topic of its own name, so that an ACL can cover it. */
const topicOfSubject = (subject: string): string =>
  subject.replace(/^:\.[^:]*:|-(?:key|value)$/g, '').slice(0, MAX_TOPIC_LENGTH)

export const mayChangeSchemas = async (client: Client): Promise<boolean> =>
  ((await clusterOperations(client)) & (1 << ACL_CODES.OPERATION.ALTER)) !== 0

/** Brokers check the right to a topic before they look whether it exists. */
async function describable(client: Client, names: readonly string[]): Promise<Set<string>> {
  const allowed = new Set<string>()
  for (let at = 0; at < names.length; at += TOPICS_AT_ONCE)
    for (const { name, errorCode } of await lookUpTopics(client, names.slice(at, at + TOPICS_AT_ONCE)))
      if (errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) allowed.add(name)
  return allowed
}

export async function readableSubjects(client: Client, subjects: readonly string[]): Promise<readonly string[]> {
  const allowed = await describable(client, [...new Set(subjects.map(topicOfSubject))])
  const readable = subjects.filter((subject) => allowed.has(topicOfSubject(subject)))
  return readable.length === subjects.length || (await mayChangeSchemas(client)) ? subjects : readable
}

/** @throws HttpError if the console has no registry, or the user may not read the subject's schemas */
export async function checkReadable(call: Call, subject: string): Promise<void> {
  const { client, serdes, topic } = call
  registryOf(call)
  const formats = topic ? PARTS.map((part) => serdes.formatOf(topic, part)) : []
  const isStated = formats.some((format) => isSubject(format) && format.subject === subject)
  if ((await readableSubjects(client, isStated ? [subject, `${topic}-value`] : [subject])).length > 0) return
  throw new HttpError(403, `Reading the subject ${subject} needs DESCRIBE on the topic ${topicOfSubject(subject)}.`)
}
