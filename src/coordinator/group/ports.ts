import type { ClientConnection } from '../../base/request.ts'
import type { GroupConfigs } from '../../metadata/group-config.ts'

/** Looks up topics and group configs in the newest cluster metadata that this node has. */
export interface TopicDirectory {
  /** Returns the id of a topic, or undefined if it does not exist. */
  topicIdOf(name: string): string | undefined
  /** Returns the name of a topic, or undefined for an unknown id. */
  topicNameOf(topicId: string): string | undefined
  /** Returns the number of partitions of a topic, or 0 if the topic does not exist. */
  partitionCountOf(name: string): number
  names(): Iterable<string>
  /**
   * Returns a hash of a topic's id, name, partitions and replica racks (see `topicHash`), or undefined if the topic
   * does not exist.
   */
  hashOf(name: string): bigint | undefined
  /**
   * Returns the revision of the topic metadata. It changes whenever the result of `hashOf` may have changed for any
   * topic.
   */
  revision(): number
  /** Returns the offset in the metadata log up to which this node has applied the metadata. */
  offset(): number
  configsOfGroup(groupId: string): GroupConfigs
}

export type MemberConnection = Pick<ClientConnection, 'isOpen' | 'isEndedByClient' | 'whenClosed' | 'library'>

export interface Clients {
  /**
   * Returns whether the process behind a closed connection has ended.
   * @param isReading whether the member has partitions
   */
  hasGone(connection: MemberConnection, isReading: boolean): boolean
}

/** Identifies the client that sent a request, and the request's API version. */
export interface GroupRequestContext {
  readonly apiVersion: number
  readonly clientId: string
  /** The client's IP address with a leading slash, as Java's InetAddress prints it, for example `/127.0.0.1`. */
  readonly clientHost: string
  /**
   * The wall-clock time at which the request arrived, used for commit timestamps. The default is the coordinator's
   * current time.
   */
  readonly now?: number
  readonly connection?: MemberConnection
}
