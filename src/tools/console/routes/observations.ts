// Routes that return the brokers' diagnostic data: detected problems, clients, their requests, and group events.

import { CONSOLE_CLIENT_ID } from '../../../clients/identity.ts'
import { required } from '../../../http/fields.ts'
import { clientRequests, groupEvents, seenClients } from '../../client/observations.ts'
import { examine } from '../../findings/examine.ts'
import { paragraphOf, published } from '../../findings/finding.ts'
import { Clients, Findings, GroupEvents, Requests } from '../answers.ts'
import { byName, endpoint } from '../endpoint.ts'

const total = <Key extends string>(items: readonly Readonly<Record<Key, number>>[], key: Key): number =>
  items.reduce((sum, item) => sum + item[key], 0)

const latest = (items: readonly { readonly lastMs: number }[]): number => Math.max(...items.map(({ lastMs }) => lastMs))

const distinct = (texts: readonly (string | null)[]): string[] => [...new Set(texts.flatMap((text) => text ?? []))]

export const OBSERVATIONS = [
  endpoint({
    method: 'GET',
    path: '/api/findings',
    doc: 'Returns what the brokers see going wrong, with the evidence and what to change.',
    readsAll: true,
    returns: Findings,
    run: async ({ client }) => {
      const { findings, unchecked, undecided = [], refused = [] } = await examine(client)
      return {
        findings: findings
          .map(published)
          .map(
            ({
              kind,
              severity,
              summary,
              evidence,
              advice,
              topic = null,
              partition = null,
              offset = null,
              groupId = null,
              clientId = null,
            }) => {
              return { kind, severity, summary, evidence, advice, topic, partition, offset, groupId, clientId }
            },
          ),
        refused,
        unchecked: [...undecided.map(paragraphOf), ...unchecked],
      }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/clients',
    doc: 'Lists the clients that the brokers have seen, the connected ones first.',
    returns: Clients,
    run: async ({ client }) => {
      const { items, unchecked } = await seenClients(client)
      const others = items.filter(({ clientId }) => clientId !== CONSOLE_CLIENT_ID)
      const clients = [...Map.groupBy(others, ({ clientId }) => clientId)].map(([clientId, seen]) => ({
        clientId,
        software: distinct(seen.map(({ software }) => software)),
        hosts: distinct(seen.map(({ host }) => host)),
        users: distinct(seen.map(({ user }) => user)),
        writes: distinct(seen.flatMap(({ writes }) => writes)).sort(),
        reads: distinct(seen.flatMap(({ reads }) => reads)).sort(),
        connections: total(seen, 'connections'),
        lastMs: latest(seen),
        requests: total(seen, 'requests'),
        errors: total(seen, 'errors'),
      }))
      clients.sort(
        (one, other) =>
          Math.sign(other.connections) - Math.sign(one.connections) || byName(one.clientId, other.clientId),
      )
      return { clients, unchecked }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/requests',
    doc: 'Returns the requests of a client by API and version, and its last errors.',
    fields: { clientId: required('string', 'Id of the client.') },
    returns: Requests,
    run: async ({ client }, { clientId }) => {
      const { items, unchecked } = await clientRequests(client, clientId)
      const byApi = Map.groupBy(
        items.flatMap(({ apis }) => apis),
        ({ api, version }) => `${api} ${version}`,
      )
      const apis = [...byApi.values()].map((same) => {
        const { api, version } = same[0]!
        const [count, errors, bytes] = [total(same, 'count'), total(same, 'errors'), total(same, 'bytes')]
        return { api, version, count, errors, bytes, lastMs: latest(same) }
      })
      const failures = items.flatMap(({ nodeId, failures }) => failures.map((failure) => ({ ...failure, nodeId })))
      return {
        apis: apis.sort((one, other) => byName(one.api, other.api)),
        failures: failures.sort((one, other) => other.atMs - one.atMs),
        unchecked,
      }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/group/events',
    doc: 'Returns the joins and rebalances of a group with their reasons, the oldest first.',
    fields: { id: required('string', 'Id of the group.') },
    returns: GroupEvents,
    run: async ({ client }, { id }) => {
      const { items, unchecked } = await groupEvents(client, id)
      return { events: items.map(({ atMs, event, reason }) => ({ atMs, event, reason })), unchecked }
    },
  }),
]
