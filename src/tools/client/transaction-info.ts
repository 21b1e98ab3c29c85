import { API_KEY, type ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, type Connection, check } from './client.ts'
import { partitionKey } from './topic-partitions.ts'

type State = ApiOf<typeof API_KEY.DESCRIBE_TRANSACTIONS>['response']['T']['transactionStates'][number]

export interface TransactionInfo extends State {
  readonly coordinatorId: number
  /**
   * The partitions in the current transaction, such as `orders-0`. The list is empty once the commit or abort has
   * completed.
   */
  readonly partitions: readonly string[]
}

/**
 * Returns the state of a transactional id, or undefined if its coordinator does not know the id. Throws ClientError if
 * the coordinator returns any other error.
 */
export async function transactionInfo(client: Client, transactionalId: string): Promise<TransactionInfo | undefined> {
  const { nodeId, connection } = await client.findCoordinator('transaction', transactionalId)
  const request = { transactionalIds: [transactionalId] }
  const { transactionStates } = await connection.send(API_KEY.DESCRIBE_TRANSACTIONS, request)
  const state = transactionStates[0]!
  if (state.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) return undefined
  check(state.errorCode, `Transactional id ${transactionalId}`)
  const partitions = state.topics.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => partitionKey({ topic, partition })),
  )
  return { ...state, coordinatorId: nodeId, partitions }
}

export interface TransactionListing {
  readonly transactionalId: string
  readonly coordinatorId: number
  readonly producerId: bigint
  readonly state: string
}

export interface TransactionFilters {
  readonly producerIds?: readonly bigint[]
  /**
   * The duration filter of ListTransactions. The filter selects the transactional ids whose latest transaction began
   * more than this many milliseconds ago, even if that transaction has since ended. Ids that have never begun a
   * transaction always match. A negative value turns the filter off.
   */
  readonly openForMs?: number | undefined
  readonly idPattern?: string | undefined
}

/**
 * Asks all brokers for the transactions that match the filters, and returns them sorted by transactional id. Throws
 * ClientError if the request to any broker fails.
 */
export async function listTransactions(
  client: Client,
  { producerIds = [], openForMs, idPattern }: TransactionFilters = {},
): Promise<TransactionListing[]> {
  const request = {
    stateFilters: [],
    producerIdFilters: producerIds,
    ...(openForMs === undefined ? {} : { durationFilter: openForMs }),
    ...(idPattern === undefined ? {} : { transactionalIdPattern: idPattern }),
  }
  const responses = await client.everyBroker((broker) => broker.send(API_KEY.LIST_TRANSACTIONS, request))
  return [...responses]
    .flatMap(([coordinatorId, { errorCode, transactionStates }]) => {
      check(errorCode, `Transactions of broker ${coordinatorId}`)
      return transactionStates.map(({ transactionState: state, ...one }) => ({ ...one, state, coordinatorId }))
    })
    .sort((one, other) => (one.transactionalId < other.transactionalId ? -1 : 1))
}

const OPEN_STATES = ['Ongoing', 'PrepareCommit', 'PrepareAbort', 'PrepareEpochFence']

/**
 * Describes the unfinished transactions that one broker coordinates. Throws ClientError if the broker cannot list them.
 */
export async function describeOpenTransactions(coordinator: Connection): Promise<State[]> {
  const listed = await coordinator.send(API_KEY.LIST_TRANSACTIONS, { stateFilters: OPEN_STATES, producerIdFilters: [] })
  check(listed.errorCode, 'Transactions')
  const transactionalIds = listed.transactionStates.map(({ transactionalId }) => transactionalId)
  if (transactionalIds.length === 0) return []
  const { transactionStates } = await coordinator.send(API_KEY.DESCRIBE_TRANSACTIONS, { transactionalIds })
  return transactionStates.filter(({ transactionState }) => OPEN_STATES.includes(transactionState))
}

/**
 * Fences the producer that uses a transactional id, so that the coordinator aborts the producer's transaction. Throws
 * ClientError if the coordinator refuses the request.
 */
export async function fenceProducer(client: Client, transaction: TransactionInfo): Promise<void> {
  const { coordinatorId, transactionalId, transactionTimeoutMs } = transaction
  const coordinator = await client.broker(coordinatorId)
  const { errorCode } = await coordinator.send(API_KEY.INIT_PRODUCER_ID, { transactionalId, transactionTimeoutMs })
  // CONCURRENT_TRANSACTIONS counts as success here: it means that the coordinator has begun to abort the transaction.
  if (errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) check(errorCode, `Transactional id ${transactionalId}`)
}
