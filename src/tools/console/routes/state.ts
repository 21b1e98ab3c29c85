// Routes for data that several pages of the web console share: the cluster's current state, and the past measurements
// for the plots.

import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { optional } from '../../../http/fields.ts'
import { clusterInfo } from '../../client/cluster-info.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { observationsOf } from '../../client/observations.ts'
import { clusterState } from '../../findings/cluster-state.ts'
import { Past, State } from '../answers.ts'
import { endpoint } from '../endpoint.ts'
import { pastOf } from '../past.ts'

export const STATE = [
  endpoint({
    method: 'GET',
    path: '/api/state',
    doc: 'Returns the state of the nodes, the quorum, the disks and the replicas, within 2 seconds.',
    readsAll: true,
    returns: State,
    run: async ({ client }) => {
      const { brokers, down, voters, controllerId, findings, unchecked } = await clusterState(client)
      const troubles = findings.map(({ kind, severity, summary }) => ({ kind, severity, summary }))
      return { brokers, down, voters, controllerId, troubles, unchecked }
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
]
