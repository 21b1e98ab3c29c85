import type { TopicMetadata } from '../client/client.ts'

/** To a broker the topic of the schema registry is a topic like any other; to a user it is not. */
export const isInternal = (topic: TopicMetadata): boolean => topic.isInternal || topic.name === '_schemas'
