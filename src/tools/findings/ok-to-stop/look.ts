import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Client, TopicMetadata } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { brokersAt } from '../../client/cluster-info.ts'
import { observationsOf } from '../../client/observations.ts'
import { hasQuorum, idsOf, type LiveQuorum, liveQuorum } from '../../client/quorum-info.ts'
import { replicaDirsOf, type StoredReplica } from '../../client/replica-dirs.ts'
import { logEndsAt, MIN_ISR, minIsrsOf } from '../../client/replicas.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import { known } from '../nodes.ts'
import { isNotOffered, Unchecked } from '../report.ts'
import { TimeLimit } from '../time-limit.ts'
import { count, listed } from '../words.ts'
import type { PartitionState, StopFacts } from './judge.ts'

/** A follower must copy within this time what its leader had. The ISR keeps a stalled one for 30 seconds. */
const COPY_MS = 1000

export class UnknownNode extends ExpectedError {}

/** Log end offsets by partition. */
type Ends = ReadonlyMap<string, number>

interface BrokerView {
  readonly ends: Ends
  /** The partitions whose ISR has this broker, as it knows them itself. */
  readonly inIsr: ReadonlySet<string>
}

/**
 * Finds out which voters and replicas could stand in for these nodes. Metadata names a dead node for seconds, so a node
 * counts only if it shows progress during this call.
 *
 * @param withinMs the time limit of each step
 * @throws UnknownNode if the cluster has no node with one of the ids
 */
export async function lookBeforeStop(client: Client, nodes: readonly number[], withinMs: number): Promise<StopFacts> {
  const limit = () => new TimeLimit(client.system, withinMs)
  const unchecked = new Unchecked()
  const [before, registered] = await limit().within(Promise.all([client.topics(null), brokersAt(client, client)]))
  const ask = async <T>(ids: Iterable<number>, query: (id: number) => Promise<T>) =>
    new Map(await Promise.all([...ids].map(async (id) => [id, await limit().attempt(() => query(id))] as const)))
  const first = await ask(client.brokers.keys(), async (id) => new Map(await logEndsAt(client, id, before)))
  const answering = [...first.keys()].filter((id) => known(first.get(id)))
  const [quorum, dirs] = await Promise.all([
    hasQuorum(client) ? limit().attempt(() => liveQuorum(client, answering)) : undefined,
    ask(answering, (id) => replicaDirsOf(client, id)),
    client.pause(COPY_MS),
  ])
  if (quorum instanceof Error) return unseen('The metadata quorum', quorum)
  const ofQuorum = quorum ? idsOf([...quorum.currentVoters, ...quorum.observers]) : []
  ensureKnown(nodes, [...registered.map(({ id }) => id), ...ofQuorum], before)

  const isLive = (id: number) => quorum === undefined || idsOf(quorum.caughtUp).includes(id)
  for (const [id, ends] of first) if (isLive(id) && !nodes.includes(id)) unchecked.note(`Broker ${id}`, ends)
  const views = await ask(answering.filter(isLive), (id) => viewOf(client, id))
  const topics = await limit().within(client.topics(null))
  const minIsrs = await limit().within(minIsrsOf(client, topics))
  const stored = [...dirs].flatMap(([id, one]) => unchecked.note(`The disks of broker ${id}`, one) ?? [])
  noteHidden(unchecked, topics, minIsrs, stored)
  const full = await onFullDisks(client, stored, nodes, [...views.keys()], limit(), unchecked)
  const partitions = statesOf(topics, minIsrs, first, views, full)
  const able = quorum ? await ableVoters(client, quorum, nodes, [...views.keys()], limit(), unchecked) : []
  const remaining = [...views.keys()].filter((id) => known(views.get(id)) && !nodes.includes(id))
  await noteUnreachable(client, remaining, limit(), unchecked)
  return {
    voters: idsOf(quorum?.currentVoters ?? []),
    caughtUp: able.filter((id) => !mayBeStopping(id, partitions)),
    partitions,
    unchecked: [...unchecked.sentences],
  }
}

/** A broker in a controlled shutdown leaves all its ISRs, and votes for a few more seconds. */
const mayBeStopping = (id: number, partitions: readonly PartitionState[]): boolean =>
  partitions.some(({ replicas }) => replicas.includes(id)) && !partitions.some(({ inSync }) => inSync.includes(id))

/** Returns the facts of a look that has failed. */
export function unseen(what: string, why: Error): StopFacts {
  const unchecked = new Unchecked()
  unchecked.add(what, why)
  return { voters: [], caughtUp: [], partitions: [], unchecked: [...unchecked.sentences] }
}

function ensureKnown(nodes: readonly number[], members: readonly number[], topics: readonly TopicMetadata[]): void {
  const ids = new Set([
    ...members,
    ...topics.flatMap(({ partitions }) => partitions.flatMap((one) => one.replicaNodes)),
  ])
  const unknown = nodes.find((id) => !ids.has(id))
  if (unknown !== undefined) throw new UnknownNode(`The cluster has no node ${unknown}. Its nodes are ${listed(ids)}.`)
}

async function viewOf(client: Client, id: number): Promise<BrokerView> {
  const topics = await client.topicsAt(id, null)
  const inIsr = topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, isrNodes }) =>
      isrNodes.includes(id) ? partitionKey({ topic, partition }) : [],
    ),
  )
  return { inIsr: new Set(inIsr), ends: new Map(await logEndsAt(client, id, topics)) }
}

/** Metadata silently leaves out the topics that a user may not describe, but DescribeLogDirs does not. */
function noteHidden(
  unchecked: Unchecked,
  topics: readonly TopicMetadata[],
  minIsrs: ReadonlyMap<string, number>,
  stored: readonly { readonly topic: string }[],
): void {
  const names = new Set(topics.map(({ name }) => name))
  const hidden = new Set(stored.map(({ topic }) => topic).filter((topic) => !names.has(topic)))
  const why = (right: string) => new ClientError(`This user lacks ${right}, or a topic has just been deleted.`)
  if (hidden.size > 0) unchecked.add(count(hidden.size, 'topic'), why('Describe'))
  const unset = [...names].filter((name) => !minIsrs.has(name))
  if (unset.length > 0) unchecked.add(`The setting ${MIN_ISR} of ${listed(unset)}`, why('DescribeConfigs'))
}

const statesOf = (
  topics: readonly TopicMetadata[],
  minIsrs: ReadonlyMap<string, number>,
  earlierEnds: ReadonlyMap<number, Ends | Error>,
  views: ReadonlyMap<number, BrokerView | Error>,
  full: ReadonlyMap<string, readonly StoredReplica[]>,
): PartitionState[] =>
  topics.flatMap(({ name: topic, partitions, isInternal }) =>
    partitions.map(({ partitionIndex: partition, leaderId, replicaNodes: replicas, isrNodes }) => {
      const key = partitionKey({ topic, partition })
      const leaderEnd = known(earlierEnds.get(leaderId))?.get(key) ?? 0
      const inSync = isrNodes.filter((id) => {
        const view = known(views.get(id))
        return view?.inIsr.has(key) && (view.ends.get(key) ?? -1) >= leaderEnd
      })
      // The coordinators may still write into a disk's reserve.
      const onFullDisk = isInternal ? [] : (full.get(key) ?? []).map(({ nodeId }) => nodeId)
      return { topic, partition, leaderId, replicas, inSync, minInsyncReplicas: minIsrs.get(topic) ?? 1, onFullDisk }
    }),
  )

/** Apache Kafka lacks our probes, and a user may lack the right to them. Any other failure is a no. */
const ifOffered = <Answer>(unchecked: Unchecked, what: string, answer: Answer | Error): Answer | undefined =>
  answer instanceof Error && isNotOffered(answer) ? undefined : unchecked.note(what, answer)

/** Returns the replicas in full directories, by partition. Only a broker of Odradek can tell. */
async function onFullDisks(
  client: Client,
  stored: readonly StoredReplica[],
  nodes: readonly number[],
  brokers: readonly number[],
  limit: TimeLimit,
  unchecked: Unchecked,
): Promise<Map<string, StoredReplica[]>> {
  const ofBroker = async (id: number) => {
    const answer = await limit.attempt(() => observationsOf(client, id, 'damage'))
    const [report] =
      (nodes.includes(id) ? known(answer) : ifOffered(unchecked, `The disks of broker ${id}`, answer)) ?? []
    // This command runs during upgrades, so it reads the reports of any release, and does not rely on their fields.
    const disks = report && 'health' in report ? report.health?.disks : undefined
    const dirs = disks?.flatMap(({ dir, isFull }) => (isFull ? dir : [])) ?? []
    return stored.filter(({ nodeId, dir, isFuture }) => nodeId === id && !isFuture && dirs.includes(dir))
  }
  return Map.groupBy((await Promise.all(brokers.map(ofBroker))).flat(), partitionKey)
}

/** A follower stays in sync with a wrong address, or without a link to another follower, until one of them leads. */
async function noteUnreachable(
  client: Client,
  brokers: readonly number[],
  limit: TimeLimit,
  unchecked: Unchecked,
): Promise<void> {
  const probe = async (id: number) => {
    const others = brokers.filter((other) => other !== id).join()
    const answer = await limit.attempt(() => observationsOf(client, id, 'reach', others))
    for (const { nodeId, failure } of ifOffered(unchecked, `The links of broker ${id}`, answer) ?? [])
      unchecked.add(`Replication from broker ${nodeId}`, new ClientError(`Broker ${id} cannot reach it: ${failure}`))
  }
  await Promise.all(brokers.map(probe))
}

/**
 * A voter may copy the log and still be of no use in an election: it is stopping, it does not know that it votes, or
 * its address is wrong. Only a broker of Odradek can tell.
 */
async function ableVoters(
  client: Client,
  { currentVoters, caughtUp, leaderId }: LiveQuorum,
  nodes: readonly number[],
  brokers: readonly number[],
  limit: TimeLimit,
  unchecked: Unchecked,
): Promise<number[]> {
  const candidates = idsOf(currentVoters.filter((voter) => caughtUp.includes(voter)))
  const isAble = async (id: number) => {
    const via = [leaderId, ...brokers].find((other) => other !== id && brokers.includes(other))
    if (via === undefined || nodes.includes(id)) return true
    const answer = await limit.attempt(() => observationsOf(client, via, 'damage', String(id)))
    const [report] = ifOffered(unchecked, `Voter ${id}`, answer) ?? []
    if (report === undefined) return true
    if ('failure' in report) return report.code === undefined
    return report.abstention === undefined && report.setup?.isVoter !== false && !report.setup?.isStopping
  }
  const able = await Promise.all(candidates.map(isAble))
  return candidates.filter((_, index) => able[index])
}
