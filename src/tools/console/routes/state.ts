// Routes for data that several pages of the web console share: the cluster's current state, and the past measurements
// for the plots.

import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { type DamageEvidence, type Trends, unrepairedIn } from '../../../../protocol/observations.ts'
import { optional, required } from '../../../http/fields.ts'
import { clusterInfo } from '../../client/cluster-info.ts'
import { damageReports } from '../../client/damage.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { observationsOf } from '../../client/observations.ts'
import { sickNodes } from '../../findings/checks/sick-nodes.ts'
import { clusterState } from '../../findings/cluster-state.ts'
import { known } from '../../findings/nodes.ts'
import { Unchecked } from '../../findings/report.ts'
import { TimeLimit } from '../../findings/time-limit.ts'
import { Past, PastReplicas, State } from '../answers.ts'
import { endpoint } from '../endpoint.ts'
import { topicOf } from '../outdated.ts'
import { pastOf, pastReplicasOf } from '../past.ts'

const WITHIN_MS = 2000

const unrepairedDamage = (node: DamageEvidence): State['troubles'] =>
  unrepairedIn(node) === 0
    ? []
    : [{ kind: 'log-damaged', severity: 'error', summary: `Broker ${node.nodeId} has damage that is not repaired.` }]

export const STATE = [
  endpoint({
    method: 'GET',
    path: '/api/state',
    doc: 'Returns the state of the nodes, the quorum, the disks and the replicas, within 2 seconds.',
    readsAll: true,
    returns: State,
    run: async ({ client }) => {
      const limit = new TimeLimit(client.system, WITHIN_MS)
      const state = await clusterState(client, { withinMs: WITHIN_MS })
      const { brokers, down, silent, voters, controllerId, findings, answering } = state
      const unchecked = new Unchecked()
      const reports = await limit.attempt(() => damageReports(client, { brokers: answering, voters: [] }))
      const nodes = [...(unchecked.note('Damage', reports) ?? [])].flatMap(
        ([id, report]) => unchecked.note(`Damage on node ${id}`, report) ?? [],
      )
      const all = [...findings, ...nodes.flatMap(unrepairedDamage), ...sickNodes(nodes)]
      const troubles = all.map(({ kind, severity, summary }) => ({ kind, severity, summary }))
      const steppedBack = nodes.flatMap(({ health }) => health.steppedBack ?? [])[0]?.brokerId ?? null
      // A cluster that cannot report damage at all, such as Apache Kafka, is not in doubt for that.
      return {
        brokers,
        down,
        silent,
        steppedBack,
        voters,
        controllerId,
        troubles,
        unchecked: [...state.unchecked, ...unchecked.failures],
      }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/past',
    doc: 'Returns sums of offsets for the last five minutes. The list is empty unless every broker has its samples.',
    fields: {
      topic: optional('string', 'Default: all topics that are not internal.'),
      group: optional('string', 'Default: all groups.'),
    },
    readsAll: true,
    returns: Past,
    run: async ({ client }, { topic, group }) => {
      const names = topic ? [topic] : (await client.topics(null)).flatMap((each) => (isInternal(each) ? [] : each.name))
      await client.topics([])
      const { brokers } = await clusterInfo(client)
      const asked = Promise.all(brokers.map(({ id }) => observationsOf(client, id, 'trends', topic)))
      const trends = await asked.catch((error) => (error instanceof ExpectedError ? [] : Promise.reject(error)))
      return pastOf(trends, { topics: new Set(names), groupId: group }, client.system.clock.wallMs())
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/topics/{topic}/past',
    doc: 'Returns leader, ISR and offsets of a replicated partition in the last five minutes, as running brokers recall them.',
    fields: { partition: required('integer', 'Number of the partition.') },
    returns: PastReplicas,
    run: async ({ client, topic }, { partition }) => {
      const { partitions } = await topicOf({ client, topic })
      const limit = new TimeLimit(client.system, WITHIN_MS)
      const trends = new Map<number, Trends>()
      const ask = async (id: number) => {
        const answer = known(await limit.attempt(() => observationsOf(client, id, 'trends', topic)))
        if (answer !== undefined) trends.set(id, answer)
      }
      await Promise.all(partitions.find((one) => one.partitionIndex === partition)?.replicaNodes.map(ask) ?? [])
      return pastReplicasOf(trends, partition, client.system.clock.wallMs())
    },
  }),
]
