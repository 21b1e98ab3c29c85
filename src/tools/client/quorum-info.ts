import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, check, type Sender } from './client.ts'
import { ClientError } from './client-error.ts'

const METADATA_TOPIC = '__cluster_metadata'

export interface QuorumReplica {
  readonly replicaId: number
  readonly replicaDirectoryId: string
  readonly logEndOffset: number
  readonly lastFetchTimestamp: number
  readonly lastCaughtUpTimestamp: number
}

export interface QuorumInfo {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly highWatermark: number
  readonly currentVoters: readonly QuorumReplica[]
  readonly observers: readonly QuorumReplica[]
  readonly nodes: readonly {
    readonly nodeId: number
    readonly listeners: readonly { readonly name: string; readonly host: string; readonly port: number }[]
  }[]
}

const REQUEST = { topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }] }

/** Returns false for a cluster that has no metadata quorum, such as Apache Kafka with ZooKeeper. */
export const hasQuorum = (client: Client): boolean => client.serves(API_KEY.DESCRIBE_QUORUM)

/** Returns the node id of the quorum's leader, or undefined if this client lacks DESCRIBE on the cluster. */
export async function quorumLeader(client: Client): Promise<number | undefined> {
  const { errorCode, topics } = await client.send(API_KEY.DESCRIBE_QUORUM, REQUEST)
  if (errorCode !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED) check(errorCode, 'Quorum')
  return topics[0]?.partitions[0]?.leaderId
}

/** Returns the metadata quorum as its leader sees it. */
export async function quorumInfo(sender: Sender): Promise<QuorumInfo> {
  const response = await sender.send(API_KEY.DESCRIBE_QUORUM, REQUEST)
  check(response.errorCode, 'Quorum', response.errorMessage)
  const partition = response.topics[0]?.partitions[0]
  if (partition === undefined) throw new ClientError('The broker did not describe the metadata quorum.')
  check(partition.errorCode, 'Quorum', partition.errorMessage)
  return { ...partition, nodes: response.nodes }
}
