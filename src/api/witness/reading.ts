import type { ApiKey, ApiOf } from '../../../protocol/api/index.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { Facts, Link, Place } from './facts.ts'

/** What the readers of a request and its response work with. */
export interface ReadingContext {
  readonly link: Link
  readonly tell: Required<Facts>
  /** A request names a topic either by its name or by its id. */
  topicOf(name: string | undefined, topicId: string | undefined): TopicImage | undefined
}

/** @param error the first error code of the response */
export type Reading = (request: never, response: never, context: ReadingContext, error: number) => void

export const reading = <Key extends ApiKey>(
  key: Key,
  read: (
    request: ApiOf<Key>['request']['T'],
    response: ApiOf<Key>['response']['Input'],
    context: ReadingContext,
    error: number,
  ) => void,
): [number, Reading] => [key, read]

export const placeIn = (topic: TopicImage | undefined, index: number): Place | undefined =>
  topic?.partitions.has(index) ? { topic: topic.name, topicId: topic.id, index } : undefined
