// An action hits only what the user has seen. Its request may name the identity and the state that the page has shown,
// and the route compares them with the cluster just before it acts. A request without them is not checked.
import { ErrorCode } from '../../../protocol/errors.ts'
import { optional } from '../../http/fields.ts'
import { HttpError } from '../../http/routes.ts'
import type { TopicMetadata } from '../client/client.ts'
import { ClientError } from '../client/client-error.ts'
import type { Call } from './endpoint.ts'

/** Declares a field for a part of what was shown. */
export const shownField = <const Type extends 'string' | 'integer' | 'boolean'>(type: Type, what: string) =>
  optional(type, `${what} If it has changed, the answer is 409.`)

export const TOPIC_ID = { topicId: shownField('string', 'The id of the topic.') }

/** Throws an HttpError with status 409 and the sentence `change`, if something was shown and is different now. */
export function checkShown<T extends string | number | boolean | null>(
  shown: T | undefined,
  now: T | undefined,
  change: string,
): void {
  if (shown !== undefined && shown !== now) throw new HttpError(409, change)
}

export const checkTopic = (name: string, shownId: string | undefined, now: TopicMetadata | undefined): void =>
  checkShown(shownId, now?.topicId, `Topic ${name} has been deleted${now ? ' and created again' : ''}.`)

/** Returns the metadata of a topic. Throws if it does not exist, or is another one than `topicId` says. */
export async function topicOf({
  client,
  topic,
  topicId,
}: Pick<Call, 'client' | 'topic' | 'topicId'>): Promise<TopicMetadata> {
  const [found] = await client.topics([topic]).catch((error) => {
    if (error instanceof ClientError && error.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      checkTopic(topic, topicId, undefined)
    throw error
  })
  checkTopic(topic, topicId, found)
  return found!
}
