import type { RequestLog } from '../api/activity/request-log.ts'
import { apiKeyOf } from '../api/faults/faults.ts'
import type { GroupEvent } from '../coordinator/group/ports.ts'
import { formatHostPort } from '../net/listener.ts'
import type { BrokerPart } from '../node/broker/broker-part.ts'
import type { Activity, ConnectedClient, SeenGroupEvent, SeenProducer, SeenTransaction } from './controls.ts'

const MAX_EVENTS = 1000

/** Keeps the last joins and rebalances. */
export class GroupEvents {
  #events: SeenGroupEvent[] = []
  readonly #wallMs: () => number

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs
  }

  readonly add = (event: GroupEvent): void => {
    this.#events.push({ at: new Date(this.#wallMs()), ...event })
    if (this.#events.length === 2 * MAX_EVENTS) this.#events = this.#events.slice(-MAX_EVENTS)
  }

  list(groupId?: string): SeenGroupEvent[] {
    return this.#events.slice(-MAX_EVENTS).filter((event) => groupId === undefined || event.groupId === groupId)
  }

  clear(): void {
    this.#events = []
  }
}

/** The requests and group events that a broker or a cluster records under test. */
export interface ActivityLog {
  readonly requests: RequestLog
  readonly groupEvents: GroupEvents
}

/** @param brokers returns the running brokers */
export const activityOf = ({ requests, groupEvents }: ActivityLog, brokers: () => readonly BrokerPart[]): Activity => ({
  requests: (filter) => {
    if (filter?.api !== undefined) apiKeyOf(filter.api)
    return requests.list(filter)
  },
  clients: () => brokers().flatMap(clientsOf),
  groupEvents: (groupId) => groupEvents.list(groupId),
  producers: () => brokers().flatMap(producersOf),
  transactions: () => brokers().flatMap(transactionsOf),
})

const clientsOf = ({ server }: BrokerPart): ConnectedClient[] =>
  [...server.connections].map(({ clientId, remote, softwareName, softwareVersion }) => ({
    clientId: clientId ?? '',
    address: formatHostPort(remote),
    software: softwareName === undefined ? null : `${softwareName} ${softwareVersion}`,
  }))

const producersOf = ({ replicas }: BrokerPart): SeenProducer[] =>
  [...replicas.partitions()]
    .filter(({ isLeader }) => isLeader)
    .flatMap(({ topic, index, log }) =>
      [...log.producers.producers.values()].map((producer) => ({
        topic,
        partition: index,
        producerId: producer.producerId,
        epoch: producer.epoch,
        lastSequence: producer.lastSequence,
        lastTimestamp: new Date(producer.lastTimestamp),
        openSinceOffset: producer.txnFirstOffset ?? null,
      })),
    )

function transactionsOf({ transactions }: BrokerPart): SeenTransaction[] {
  const listed = transactions.list({ states: [], producerIds: [], openForMs: -1 })
  if (typeof listed === 'number') return []
  return listed.map(({ transactionalId, state, producerId, producerEpoch }) => {
    const found = transactions.describe(transactionalId)
    const partitions = typeof found === 'number' ? [] : found.partitions
    const names = partitions.map(({ topic, partition }) => `${topic}-${partition}`)
    return { transactionalId, state, producerId, epoch: producerEpoch, partitions: names }
  })
}
