import type { Client } from '../../../tools/client/client.ts'
import {
  fenceProducer,
  listTransactions,
  type TransactionInfo,
  transactionInfo,
} from '../../../tools/client/transaction-info.ts'
import { type ArgumentsOf, type ClusterArgv, command, commandGroup } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { jsonLine, jsonOption } from '../common/json.ts'
import { bootstrapServer, tabbedTable } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { abort, abortOptions } from './abort-transaction.ts'
import { findHanging, findHangingOptions } from './hanging-transactions.ts'

const listOptions = (yargs: ClusterArgv) =>
  yargs
    .option('duration-filter', {
      type: 'number',
      describe: 'only ids whose last transaction began more than this many ms ago, or that have none',
    })
    .option('transactional-id-pattern', {
      type: 'string',
      describe: 'only transactional ids that match this regular expression as a whole',
    })
    .options(jsonOption)

async function list({ bootstrapServer, json, ...filters }: ArgumentsOf<typeof listOptions>): Promise<void> {
  const { durationFilter: openForMs, transactionalIdPattern: idPattern } = filters
  const listed = await withClient(bootstrapServer, (client) => listTransactions(client, { openForMs, idPattern }))
  const rows = listed.map((one) => [one.transactionalId, one.coordinatorId, String(one.producerId), one.state])
  process.stdout.write(
    json ? jsonLine(listed) : tabbedTable(['TransactionalId', 'Coordinator', 'ProducerId', 'TransactionState'], rows),
  )
}

/**
 * Requires at least one id, as an argument or with --transactional-id. Ids are parsed as strings, so that 007 keeps its
 * zeros.
 */
const describeOptions = (yargs: ClusterArgv) =>
  yargs
    .positional('transactional-ids', {
      type: 'string',
      array: true,
      default: [],
      alias: 'transactional-id',
      describe: 'transactional ids',
    })
    .options(jsonOption)
    .check((args) => args['transactional-ids'].length !== 0 || 'Missing: a transactional id')

const DESCRIBE_COLUMNS = [
  'CoordinatorId',
  'TransactionalId',
  'ProducerId',
  'ProducerEpoch',
  'TransactionState',
  'TransactionTimeoutMs',
  'CurrentTransactionStartTimeMs',
  'TransactionDurationMs',
  'TopicPartitions',
]

async function describe({
  bootstrapServer,
  transactionalIds,
  json,
}: ArgumentsOf<typeof describeOptions>): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const described = []
    for (const id of transactionalIds) described.push(descriptionOf(await existing(client, id)))
    const rows = described.map((one) => Object.values(one).map((value) => String(value ?? 'None')))
    process.stdout.write(json ? jsonLine(described) : tabbedTable(DESCRIBE_COLUMNS, rows))
  })
}

const terminateOptions = (yargs: ClusterArgv) =>
  yargs
    .positional('transactional-id', { type: 'string', describe: 'id of the producer' })
    .demandOption('transactional-id')
    .requiresArg('transactional-id')

async function terminate({ bootstrapServer, transactionalId }: ArgumentsOf<typeof terminateOptions>): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const info = await existing(client, transactionalId)
    if (info.transactionState !== 'Ongoing')
      throw new CommandError(`${transactionalId} has no open transaction: its state is ${info.transactionState}.`)
    await fenceProducer(client, info)
  })
}

async function existing(client: Client, transactionalId: string): Promise<TransactionInfo> {
  const info = await transactionInfo(client, transactionalId)
  if (info === undefined) throw new CommandError(`Transactional id ${transactionalId} does not exist.`)
  return info
}

/** Returns the fields in the order of DESCRIBE_COLUMNS. */
function descriptionOf({ transactionStartTimeMs: startMs, ...info }: TransactionInfo) {
  return {
    coordinatorId: info.coordinatorId,
    transactionalId: info.transactionalId,
    producerId: info.producerId,
    producerEpoch: info.producerEpoch,
    state: info.transactionState,
    timeoutMs: info.transactionTimeoutMs,
    startTimeMs: startMs < 0 ? null : startMs,
    durationMs: startMs < 0 ? null : Date.now() - startMs,
    partitions: info.partitions,
  }
}

/**
 * Defines `odradek transactions list|describe|find-hanging|abort|terminate`. It has the same options and table columns as
 * kafka-transactions.
 */
export const transactionsCommand = commandGroup(
  'transactions',
  'list and describe transactions, find hanging ones and abort them',
  bootstrapServer,
  [
    command('list', 'list transactional ids, their coordinators and states', listOptions, list),
    command('describe [transactional-ids..]', 'show the state of transactional ids', describeOptions, describe),
    command('find-hanging', 'find open transactions that no coordinator will end', findHangingOptions, findHanging),
    command('abort', 'abort a hanging transaction in one partition', abortOptions, abort),
    command(
      'terminate [transactional-id]',
      'abort an open transaction, and fence its producer',
      terminateOptions,
      terminate,
    ),
  ],
)
