import type { TopicImage, TopicsImage } from './image.ts'
import { MapFollower } from './map-follower.ts'

class ReplicaCounts {
  readonly byBroker = new Map<number, number>()

  add({ partitions }: TopicImage, _name: string, step = 1): void {
    for (const { replicas } of partitions.values())
      for (const id of replicas) this.byBroker.set(id, (this.byBroker.get(id) ?? 0) + step)
  }

  remove(topic: TopicImage, name: string): void {
    this.add(topic, name, -1)
  }
}

const follower = new MapFollower<TopicImage, ReplicaCounts>(new ReplicaCounts())

/** Returns the number of replicas by broker, with those that a reassignment adds or removes. The next call changes it. */
export const replicaCountsOf = (topics: TopicsImage): ReadonlyMap<number, number> =>
  follower.indexOf(topics.byName).byBroker
