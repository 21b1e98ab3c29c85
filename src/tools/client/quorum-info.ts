import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, check, type Sender } from './client.ts'
import { ClientError, NotOffered } from './client-error.ts'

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

export const idsOf = (replicas: readonly QuorumReplica[]): number[] =>
  replicas.map(({ replicaId }) => replicaId).sort((one, other) => one - other)

/** The leader holds a fetch for up to 500 ms, so only a later one proves that its sender still runs. */
const PARKED_MS = 600
const LIVE_WITHIN_MS = 3000
const ASK_AGAIN_MS = 200

export interface LiveQuorum extends QuorumInfo {
  /** The voters and observers that have had the whole log during the call. */
  readonly caughtUp: readonly QuorumReplica[]
}

/** Watches the quorum until all voters and the nodes `awaited` have shown that they keep up, for at most 3 seconds. */
export async function liveQuorum(client: Client, awaited: readonly number[] = []): Promise<LiveQuorum> {
  const all = ({ currentVoters, observers }: QuorumInfo) => [...currentVoters, ...observers]
  const first = await quorumInfo(client)
  const startMs = Math.max(...all(first).map(({ lastFetchTimestamp }) => lastFetchTimestamp))
  if (startMs < 0) throw new NotOffered('The controller does not say when its voters have fetched.')
  const endMs = client.system.clock.monotonicMs() + LIVE_WITHIN_MS
  for (;;) {
    await client.pause(ASK_AGAIN_MS)
    const quorum = await quorumInfo(client)
    if (quorum.leaderEpoch !== first.leaderEpoch)
      throw new ClientError('The active controller has just changed.', ErrorCode.NOT_CONTROLLER)
    const caughtUp = all(quorum).filter(
      (one) => one.lastFetchTimestamp > startMs + PARKED_MS && one.lastCaughtUpTimestamp >= startMs,
    )
    const isWhole =
      quorum.currentVoters.every((voter) => caughtUp.includes(voter)) &&
      awaited.every((id) => idsOf(caughtUp).includes(id))
    if (isWhole || client.system.clock.monotonicMs() >= endMs) return { ...quorum, caughtUp }
  }
}

interface VoterKey {
  readonly id: number
  readonly directoryId: string
}

/** Resolves when the change is committed. */
export async function addVoter(
  sender: Sender,
  { id, directoryId, listeners }: VoterKey & Pick<QuorumInfo['nodes'][number], 'listeners'>,
): Promise<void> {
  const request = {
    clusterId: null,
    timeoutMs: sender.timeoutMs,
    voterId: id,
    voterDirectoryId: directoryId,
    listeners,
  }
  const { errorCode, errorMessage } = await sender.send(API_KEY.ADD_RAFT_VOTER, request)
  check(errorCode, `Controller ${id}`, errorMessage)
}

/** Resolves when the change is committed. */
export async function removeVoter(sender: Sender, { id, directoryId }: VoterKey): Promise<void> {
  const request = { clusterId: null, voterId: id, voterDirectoryId: directoryId }
  const { errorCode, errorMessage } = await sender.send(API_KEY.REMOVE_RAFT_VOTER, request)
  check(errorCode, `Controller ${id}`, errorMessage)
}
