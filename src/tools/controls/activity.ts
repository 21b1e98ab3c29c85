import { RequestLog } from '../../api/activity/request-log.ts'
import { apiKeyOf } from '../../api/faults/faults.ts'
import type { GroupEvent } from '../../coordinator/group/group-event.ts'
import type { TransactionDescription } from '../../coordinator/transaction/ports.ts'
import { formatHostPort } from '../../net/listener.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import { transactionsOf } from '../local-cluster/cluster-view.ts'
import type { Subject } from '../local-cluster/waits.ts'
import type {
  Activity,
  ConnectedClient,
  EventSelection,
  SeenGroupEvent,
  SeenProducer,
  SeenTransaction,
} from './controls.ts'
import { Journals } from './journals.ts'

const MAX_EVENTS = 1000

/** Records the requests and group events of a broker or a cluster, and lists its clients. */
export class ActivityLog {
  readonly requestLog = new RequestLog()
  readonly journals = new Journals()
  readonly #brokers: () => readonly BrokerPart[]
  readonly #wallMs: () => number
  #events: SeenGroupEvent[] = []
  /**
   * The transactions and producers left over from before the last `reset()`. They still exist, but are hidden from
   * tests until their client becomes active again.
   */
  #earlier: ReadonlySet<string> = new Set()

  /** Creates an empty activity log. `brokers` returns the brokers that are running. */
  constructor(brokers: () => readonly BrokerPart[], wallMs: () => number) {
    this.#brokers = brokers
    this.#wallMs = wallMs
  }

  readonly activity: Activity = {
    events: (async (filter?: EventSelection) => {
      const journals = this.journals.read()
      return (await import('./events.ts')).eventsOf(journals, filter)
    }) as Activity['events'],
    requests: (filter) => {
      if (filter?.api !== undefined) apiKeyOf(filter.api)
      return this.requestLog.list(filter)
    },
    clients: () => this.#brokers().flatMap(clientsOf),
    groupEvents: (groupId) =>
      this.#events.slice(-MAX_EVENTS).filter((event) => groupId === undefined || event.groupId === groupId),
    producers: () => this.#producers().filter((producer) => !this.#earlier.has(producerKey(producer))),
    transactions: () =>
      this.#transactions()
        .filter((transaction) => !this.#earlier.has(transactionKey(transaction)))
        .map(seenTransaction),
  }

  readonly addGroupEvent = ({ groupId, event, reason }: GroupEvent): void => {
    this.#events.push({ at: new Date(this.#wallMs()), groupId, event, reason })
    if (this.#events.length === 2 * MAX_EVENTS) this.#events = this.#events.slice(-MAX_EVENTS)
  }

  readonly historyOf = async (subject: Subject): Promise<string[]> => {
    const journals = this.journals.read()
    return (await import('./events.ts')).lastEvents(journals, subject, this.#wallMs())
  }

  beginAfter(control: 'clear' | 'reset'): void {
    this.requestLog.clear()
    for (const { observer, witness } of this.#brokers()) {
      observer.clear()
      witness.retell()
    }
    if (control === 'reset') this.journals.clear()
    else this.journals.noteCleared()
    this.#events = []
    this.#earlier = new Set([...this.#producers().map(producerKey), ...this.#transactions().map(transactionKey)])
  }

  /** Events are ordered by time, so those from before the clock was set back would follow all later ones. */
  clockSetBack(): void {
    for (const { witness } of this.#brokers()) witness.retell()
    this.journals.clear()
  }

  #producers(): SeenProducer[] {
    return this.#brokers().flatMap(producersOf)
  }

  #transactions(): TransactionDescription[] {
    return this.#brokers().flatMap((broker) => transactionsOf(broker))
  }
}

const producerKey = (producer: SeenProducer): string => JSON.stringify(producer)

/**
 * Returns a key that identifies a transaction. After a test resets the broker, these keys are used to hide earlier
 * transactions from the test. The key omits the transaction's state, which may still change because the reset aborts
 * open transactions.
 */
const transactionKey = ({ transactionalId, producerId, producerEpoch, startMs }: TransactionDescription): string =>
  JSON.stringify([transactionalId, producerId, producerEpoch, startMs])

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

function seenTransaction(transaction: TransactionDescription): SeenTransaction {
  const { transactionalId, state, producerId, producerEpoch: epoch } = transaction
  const partitions = transaction.partitions.map(({ topic, partition }) => `${topic}-${partition}`)
  return { transactionalId, state, producerId, epoch, partitions }
}
