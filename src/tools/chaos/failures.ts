// This file implements the failures that a chaos run injects. A cluster with three replicas and min.insync.replicas=2
// is designed to survive each of them.
import type { Fault } from '../../api/faults/fault.ts'
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../api/internal-topics.ts'
import { coordinatorPartition } from '../../base/hash.ts'
import { partitionKey, type TopicPartition } from '../client/topic-partitions.ts'
import { brokersOf } from '../controls/members.ts'
import { moveLeader } from '../local-cluster/cluster-admin.ts'
import { evictMembers, findGroup } from '../local-cluster/groups.ts'
import type { DisruptedCluster } from './disrupted-cluster.ts'
import type { Recorder } from './evidence/recorder.ts'
import type { Pacing } from './pacing.ts'
import type { FailureKind, PlannedFailure } from './schedule.ts'

/** How long a chaos run waits for something to inject a failure into, such as a suitable request or a group member. */
const TARGET_WITHIN_MS = 3000
/**
 * A chaos run removes lagging followers from the ISR after this time, instead of waiting for replica.lag.time.max.ms
 * (30 seconds by default).
 */
const MAX_LAG_MS = 500

/** An application under test that the chaos run is allowed to kill and restart. */
export interface KillableApplication {
  /** Kills all processes of the application as `kill -9` does, and resolves when they are gone. */
  kill(): Promise<void>
  start(): Promise<void>
}

export interface FailureContext extends PlannedFailure {
  readonly cluster: DisruptedCluster
  readonly recorder: Recorder
  readonly application: KillableApplication | undefined
  readonly pacing: Pacing
  /**
   * Marks the start of the injected failure. `text` describes the failure, and `aim` names the affected partitions or
   * group.
   */
  begin(text: string, aim?: { partitions?: TopicPartition[]; groupId?: string }): void
}

/**
 * Injects one failure into the cluster, and calls `context.begin` as the failure starts. Does nothing if there is
 * nothing to disrupt. May return extra text for the failure's description. The caller restarts and reconnects the nodes
 * afterwards.
 */
type Failure = (context: FailureContext) => Promise<string | undefined>

export const FAILURES: Readonly<Record<FailureKind, Failure>> = {
  'leader cut off': (context) => loseLeader(context, 'cut off'),
  'leader killed': (context) => loseLeader(context, 'killed'),
  'answer lost': loseAnswers,
  'followers lag': lagFollowers,
  'coordinator moved': moveCoordinator,
  'controller killed': killController,
  'member evicted': evictMember,
  'rolling restart': restartAllNodes,
  'application killed': killApplication,
}

/**
 * Kills a partition's leader. In 'cut off' mode, the leader is first isolated from the other nodes, and is killed only
 * after it has been replaced. The acks=1 writes that it accepts while isolated are lost.
 */
async function loseLeader(context: FailureContext, how: 'cut off' | 'killed'): Promise<string | undefined> {
  const { cluster, begin, holdMs } = context
  const target = choosePartition(context)
  if (target === undefined) return undefined
  const { topic, partition, leader, followers } = target
  const node = cluster.node(leader)
  const text = `broker ${leader}, the leader of ${partitionKey(target)}, was ${how}`
  if (how === 'cut off')
    await context.pacing.atUnsafeWrite(target, () => {
      begin(text)
      node.isolate()
    })
  else {
    begin(text)
    await node.kill()
  }
  await cluster.until(`replace broker ${leader}`, () => cluster.leaderOf(topic, partition) !== leader)
  const successor = cluster.leaderOf(topic, partition)
  await node.kill()
  await cluster.pause(holdMs)
  const outcome = followers.length === 0 ? 'it has no other replica' : `broker ${successor ?? leader} took over`
  return `${how === 'cut off' ? ' and then killed' : ''}; ${outcome}`
}

/** Simulates lost responses: the broker handles a request, and then closes the connection instead of answering. */
async function loseAnswers({ cluster, recorder, begin, holdMs }: FailureContext): Promise<string | undefined> {
  const { partitions, groups, transactionalIds } = recorder.inUse()
  const lose = (api: string, clientId?: string) => ({
    api,
    fault: cluster.faults.disconnect(api, { handled: true, times: 1, ...(clientId !== undefined && { clientId }) }),
  })
  begin('connections broke')
  const producers = new Set(partitions.flatMap(({ producers }) => producers))
  const losses = [...producers].map((clientId) => lose('Produce', clientId))
  if (producers.size === 0) losses.push(lose('Produce'), lose('Fetch'))
  if (groups.length > 0) losses.push(lose('OffsetCommit'))
  if (transactionalIds.length > 0) losses.push(lose('EndTxn'))
  await whileInEffect(
    losses.map(({ fault }) => fault),
    async () => {
      await cluster.holdsWithin(TARGET_WITHIN_MS, () => losses.some(({ fault }) => fault.hits > 0))
      await cluster.pause(holdMs)
    },
  )
  const apis = new Set(losses.filter(({ fault }) => fault.hits > 0).map(({ api }) => api))
  return apis.size === 0 ? ', but no request was under way' : `; answers to ${[...apis].join(' and ')} were lost`
}

/**
 * Stops the followers of one partition from replicating, until the leader is alone in the ISR and refuses writes with
 * acks=all.
 */
async function lagFollowers(context: FailureContext): Promise<string | undefined> {
  const { cluster, begin, holdMs } = context
  const target = choosePartition(context)
  if (target === undefined || target.followers.length === 0) return undefined
  const { topic, partition, leader, followers } = target
  begin(`the followers of ${partitionKey(target)} lagged`, { partitions: [{ topic, partition }] })
  const faults = followers.map((id) =>
    cluster.faults.error('Fetch', 'KAFKA_STORAGE_ERROR', { topic, partition, clientId: `broker-${id}-fetcher` }),
  )
  const isAlone = () => {
    const found = cluster.view.findLeader(topic, partition)
    found?.broker.replicas.isr?.maybeShrink(found.partition, MAX_LAG_MS)
    return found?.partition.isr.length === 1
  }
  return whileInEffect(faults, async () => {
    if (!(await cluster.holdsWithin(TARGET_WITHIN_MS, isAlone))) return ', but stayed in the ISR'
    await cluster.pause(holdMs)
    return ` until only broker ${leader} was in sync`
  })
}

/**
 * Moves the coordinator of a group or transactional id to another broker, by changing the leader of a partition of
 * `__consumer_offsets` or `__transaction_state`.
 */
async function moveCoordinator({ cluster, recorder, begin, choose, holdMs }: FailureContext): Promise<undefined> {
  const chosen = choose([
    ...groupIdsInUse(recorder).map((key) => ({ key, topic: GROUP_METADATA_TOPIC, what: 'group' })),
    ...recorder
      .inUse()
      .transactionalIds.toSorted()
      .map((key) => ({ key, topic: TRANSACTION_STATE_TOPIC, what: 'transactional id' })),
  ])
  const partitions = chosen && cluster.view.findTopic(chosen.topic)?.partitions
  if (chosen === undefined || partitions === undefined) return
  const { key, topic, what } = chosen
  const partition = coordinatorPartition(key, partitions.size)
  const { leader, replicas } = partitions.get(partition)!
  const successor = choose(replicas.filter((id) => id !== leader).toSorted())
  if (successor === undefined) return
  const text = `the coordinator of ${what} ${key} moved from broker ${leader} to broker ${successor}`
  begin(text, topic === GROUP_METADATA_TOPIC ? { groupId: key } : {})
  await moveLeader(cluster.view, topic, partition, successor)
  await cluster.pause(holdMs)
}

async function killController({ cluster, begin, holdMs }: FailureContext): Promise<string> {
  const activeId = async () => (await cluster.view.controller()).quorum.leader.id
  const id = await activeId()
  begin(`node ${id}, the active controller, was killed`)
  await cluster.node(id).kill()
  const controllers = cluster.nodes.filter(({ roles }) => roles.includes('controller'))
  if (controllers.length < 3) {
    await cluster.pause(holdMs)
    return '; the cluster had no controller until it was back'
  }
  await cluster.until(`fence broker ${id}`, () => cluster.view.image.cluster.brokers.get(id)?.fenced !== false)
  const successor = await activeId()
  await cluster.pause(holdMs)
  return `; node ${successor} took over`
}

async function evictMember({ cluster, recorder, begin, choose, holdMs }: FailureContext): Promise<string | undefined> {
  const groupId = choose(groupIdsInUse(recorder))
  if (groupId === undefined) return undefined
  const members = async () => (await findGroup(cluster.view, groupId))?.members ?? []
  await cluster.holdsWithin(TARGET_WITHIN_MS, async () => (await members()).length > 0)
  const member = choose((await members()).toSorted((a, b) => a.memberId.localeCompare(b.memberId)))
  if (member === undefined) return undefined
  begin(`client ${member.clientId} was evicted from group ${groupId}`, { groupId })
  await evictMembers(cluster.view, groupId, 'chaos evicted the member', member.memberId)
  await cluster.pause(holdMs)
  return ', as after a missed heartbeat'
}

async function restartAllNodes({ cluster, begin }: FailureContext): Promise<undefined> {
  begin('all brokers were restarted, one after the other')
  for (const node of brokersOf(cluster.nodes)) {
    await node.stop()
    await cluster.recover()
  }
}

function killApplication(context: FailureContext): Promise<undefined> {
  const text = 'the application was killed and started again'
  return killAndRestart(context, (kill) => context.pacing.atWorstMoment(() => kill(text)))
}

/** A request that was still in a buffer of the dead process is never handled. */
const killBefore =
  (step: 'send' | 'commit', api: 'Produce' | 'OffsetCommit'): Failure =>
  (context) =>
    killAndRestart(context, (kill) =>
      context.pacing.atRequest(step, () =>
        whileInEffect([context.cluster.faults.disconnect(api)], () =>
          kill(`the application was killed before a ${step} was stored, and started again`),
        ),
      ),
    )

/** They follow each planned kill. The first loses what is already marked as sent, and the second repeats input. */
export const FURTHER_KILLS = [killBefore('send', 'Produce'), killBefore('commit', 'OffsetCommit')]

/**
 * Kills the application when `aim` says so, and starts it again. Its old group members are removed before the restart,
 * which saves waiting for their session timeout.
 */
async function killAndRestart(
  { cluster, recorder, application, begin, holdMs, pacing }: FailureContext,
  aim: (kill: (text: string) => Promise<void>) => Promise<void>,
): Promise<undefined> {
  if (application === undefined) return
  let isKilled = false
  await aim((text) => {
    isKilled = true
    begin(text)
    recorder.applicationKilled()
    return application.kill()
  })
  if (!isKilled) return
  await cluster.pause(holdMs)
  for (const groupId of groupIdsInUse(recorder)) await evictMembers(cluster.view, groupId, 'its process was killed')
  await pacing.restarted(() => application.start())
}

/**
 * Chooses a partition that the application writes to. If the application only reads, chooses a partition that it reads
 * from.
 */
function choosePartition({ cluster, recorder, choose }: FailureContext) {
  const inUse = recorder.inUse().partitions.filter((one) => cluster.leaderOf(one.topic, one.partition) !== undefined)
  const written = inUse.filter(({ produced }) => produced > 0)
  const candidates = written.length > 0 ? written : inUse
  // Sort by name, so that the same random seed chooses the same partition in every run.
  const chosen = choose(candidates.toSorted((a, b) => partitionKey(a).localeCompare(partitionKey(b))))
  if (chosen === undefined) return undefined
  const { topic, partition } = chosen
  const { leader, replicas } = cluster.view.topic(topic).partitions.get(partition)!
  return { topic, partition, leader, followers: replicas.filter((id) => id !== leader) }
}

const groupIdsInUse = (recorder: Recorder): string[] =>
  recorder
    .inUse()
    .groups.map(({ groupId }) => groupId)
    .sort()

/** Runs `action`, and removes the injected faults afterwards. */
async function whileInEffect<Result>(faults: readonly Fault[], action: () => Promise<Result>): Promise<Result> {
  try {
    return await action()
  } finally {
    for (const fault of faults) fault.remove()
  }
}
