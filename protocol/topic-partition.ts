export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Returns a name such as `orders-0`, as Apache Kafka prints it. */
export const partitionKey = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`
