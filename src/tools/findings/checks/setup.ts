// Finds what a change of the cluster has left unfinished.
import type { DamageEvidence } from '../../../../protocol/observations.ts'
import { reassignments } from '../../client/cluster-info.ts'
import { observationsOf } from '../../client/observations.ts'
import { idsOf, liveQuorum } from '../../client/quorum-info.ts'
import { marksIn, topicThrottles } from '../../client/throttles.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { listed, sentence } from '../words.ts'

/** A voter reports a new address one fetch timeout after it has found the leader. */
const NEW_ADDRESS_MS = 5000

/** Reports what the nodes have found themselves, once for all that say the same. */
export function mismatches(nodes: readonly DamageEvidence[], { client }: Survey): Finding[] {
  const all = nodes.flatMap(({ nodeId, setup }) => setup.mismatches.map((one) => ({ ...one, nodeId })))
  return Array.from(Map.groupBy(all, ({ summary }) => summary).values(), (same) => {
    const { kind, summary, advice, command } = same[0]!
    const ids = same.map(({ nodeId }) => nodeId).sort((one, other) => one - other)
    return {
      kind,
      key: [summary],
      severity: 'warning',
      isNote: !same.some(({ isUnsafe }) => isUnsafe),
      summary,
      evidence: [ids.length > 1 ? `Nodes ${listed(ids)} report this.` : `Node ${ids[0]} reports this.`],
      advice,
      command: command && client.commands.ofWords(command),
      ...(ids.length === 1 && { nodeId: ids[0]! }),
    }
  })
}

/** Finds controllers that count themselves among the static voters, while the active controller does not. */
export function uncountedVoters(nodes: readonly DamageEvidence[], { state }: Survey): Finding[] {
  if (state.controllerId === null) return []
  return nodes
    .filter(({ nodeId, setup }) => setup.staticVoters.includes(nodeId) && !state.voters.includes(nodeId))
    .map(({ nodeId, setup }) => ({
      kind: 'controller-not-voting',
      severity: 'warning',
      summary: `Controller ${nodeId} does not vote, because the nodes differ in controller.quorum.voters.`,
      evidence: [
        `It has the voters ${listed(setup.staticVoters)}, and the active controller has ${listed(state.voters)}.`,
      ],
      advice: 'Static voters cannot be added safely. Make the voters dynamic first: see docs/changes.md.',
      nodeId,
    }))
}

/** Finds voters that copy the metadata log, and that another node cannot reach at their address. */
export async function unreachableVoters({ client, state, reporting }: Survey): Promise<Finding[]> {
  if (state.controllerId === null || state.voters.length < 2) return []
  const probe = async (id: number) => {
    const via = reporting.find((other) => other !== id)
    if (via === undefined) return []
    const reports = await observationsOf(client, via, 'damage', String(id))
    return reports.flatMap((one) => ('failure' in one && one.code !== undefined ? { ...one, via } : []))
  }
  const failing = async (ids: readonly number[]) => (await Promise.all(ids.map(probe))).flat()
  let suspects = await failing(state.voters.filter((id) => !state.down.includes(id)))
  const { clock } = client.system
  for (const endMs = clock.monotonicMs() + NEW_ADDRESS_MS; suspects.length > 0 && clock.monotonicMs() < endMs;) {
    // A voter that has just stopped is not known to be down yet.
    const { caughtUp, currentVoters } = await liveQuorum(client)
    const running = idsOf(currentVoters.filter((voter) => caughtUp.includes(voter)))
    suspects = await failing(suspects.map(({ nodeId }) => nodeId).filter((id) => running.includes(id)))
  }
  return suspects.map(({ nodeId, via, failure, code }) => ({
    kind: 'voter-unreachable',
    severity: 'warning',
    // A busy voter looks the same as one behind a firewall.
    isNote: code === 'ETIMEDOUT',
    summary: `Voter ${nodeId} runs, but node ${via} cannot reach it, so the next election may fail.`,
    evidence: [sentence(failure!)],
    advice: `Before you restart another controller, correct the controller listener in advertised.listeners of node ${nodeId}, or its entry in controller.quorum.voters.`,
    nodeId,
  }))
}

/** Finds throttles on topics that no reassignment moves. They may be deliberate. */
export async function idleThrottles({ client, topics, state }: Survey): Promise<Finding[]> {
  if (state.brokers.length < 2 || state.controllerId === null) return []
  const throttles = await topicThrottles(client, [...topics.keys()])
  if (throttles.length === 0 || (await reassignments(client)).length > 0) return []
  return throttles.map((throttle) => {
    const { resourceName: topic, configs } = throttle
    const keys = configs.map(({ name }) => name)
    const isOwn = marksIn(throttle).length > 0
    return {
      kind: 'replication-throttled',
      severity: 'warning',
      isNote: true,
      summary: `Topic ${topic} has a replication throttle, although no reassignment is in progress.`,
      evidence: ['A replica that falls behind catches up only at the throttled rate of its brokers.'],
      advice: isOwn ? 'An interrupted command has left it. Remove it:' : 'Unless it is deliberate, remove it:',
      command: isOwn ? client.commands.cancelReassignment(topic) : client.commands.unconfigureTopic(topic, keys),
      topic,
    }
  })
}
