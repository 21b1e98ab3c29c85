import { required } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import { list } from '../../../http/shape.ts'
import { OFFSET_OF } from '../../client/offsets.ts'
import { openTransactions } from '../../client/open-transactions.ts'
import { ledPartitions, NO_LEADER, partitionKey } from '../../client/topic-partitions.ts'
import {
  describeOpenTransactions,
  fenceProducer,
  type TransactionInfo,
  transactionInfo,
} from '../../client/transaction-info.ts'
import { Done, Transaction, Transactions } from '../answers.ts'
import { fromCoordinators } from '../coordinators.ts'
import { type Call, endpoint } from '../endpoint.ts'
import { checkShown, shownField } from '../outdated.ts'
import { knownOffsets } from '../partitions.ts'

type Identity = Pick<TransactionInfo, 'producerId' | 'producerEpoch' | 'transactionStartTimeMs'>

const startOf = (one: Identity): string => `${one.producerId}:${one.producerEpoch}:${one.transactionStartTimeMs}`

async function open({ client, clock }: Call): Promise<Transactions> {
  const { items: states, unchecked } = await fromCoordinators(client, 'transactions', describeOpenTransactions)
  if (states.length === 0) return { transactions: [], unchecked }
  const partitionsOf = ({ topics }: (typeof states)[number]) =>
    topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
  const wanted = new Set(states.flatMap(partitionsOf).map(partitionKey))
  const led = ledPartitions(await client.topics(null)).filter(
    (partition) => wanted.has(partitionKey(partition)) && partition.leaderId !== NO_LEADER,
  )
  const inLogs = await openTransactions(client, led).catch(() => [])
  const starts = new Map(inLogs.map((one) => [`${one.producerId} ${partitionKey(one)}`, one.startOffset]))
  const { offsets: ends } = await knownOffsets(client, led, OFFSET_OF.LATEST)
  const transactions = states.map((state) => ({
    id: state.transactionalId,
    state: state.transactionState,
    producerId: String(state.producerId),
    start: startOf(state),
    ageMs: Math.max(0, Math.round(clock.wallMs() - state.transactionStartTimeMs)),
    timeoutMs: state.transactionTimeoutMs,
    partitions: partitionsOf(state).map((partition) => {
      const firstOffset = starts.get(`${state.producerId} ${partitionKey(partition)}`) ?? null
      const end = ends.get(partitionKey(partition))
      const heldUp = firstOffset === null || end === undefined ? null : Math.max(0, end - firstOffset)
      return { ...partition, firstOffset, heldUp }
    }),
  }))
  return { transactions: transactions.sort((one, other) => other.ageMs - one.ageMs), unchecked }
}

export const TRANSACTIONS = [
  endpoint({
    method: 'GET',
    path: '/api/transactions',
    doc: 'Lists the open transactions, the oldest first.',
    returns: list(Transaction),
    run: async (call) => (await open(call)).transactions,
  }),
  endpoint({
    method: 'GET',
    path: '/api/transactions/open',
    doc: 'Lists the open transactions, the oldest first, and says which coordinators did not answer.',
    returns: Transactions,
    run: open,
  }),
  endpoint({
    method: 'POST',
    path: '/api/transactions/abort',
    doc: 'Aborts an open transaction in all its partitions, by fencing its producer.',
    fields: {
      id: required('string', 'The transactional id.'),
      start: shownField('string', 'The `start` of the transaction.'),
    },
    returns: Done,
    run: async ({ client }, { id, start }) => {
      const state = await transactionInfo(client, id)
      const isOpen = state?.transactionState === 'Ongoing'
      const next = isOpen ? `, and ${id} has begun another` : ''
      checkShown(start, isOpen ? startOf(state) : undefined, `This transaction has ended${next}.`)
      if (!isOpen) throw new HttpError(404, `${id} has no open transaction any more.`)
      await fenceProducer(client, state)
      return {}
    },
  }),
]
