import { type OpenTransaction, openTransactions } from '../../client/open-transactions.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import { listTransactions, transactionInfo } from '../../client/transaction-info.ts'
import type { Finding } from '../finding.ts'
import type { Span, Survey } from '../survey.ts'
import { clientSubject, clientText, count, duration, listed } from '../words.ts'

/**
 * A transaction counts as long-running once it has been open for this long. The value is twice the default of
 * transaction.timeout.ms, and also twice Kafka Connect's default commit interval.
 */
const LONG_MS = 2 * 60_000
/**
 * It must also have used this share of its timeout. A producer with a long timeout plans long transactions: Flink keeps
 * one open from each checkpoint to the next.
 */
const TIMEOUT_SHARE = 0.5
/**
 * An open transaction that no coordinator knows about is reported as hanging after this long without a new record. 15
 * minutes is the default of transaction.max.timeout.ms, so a normal transaction would have been aborted by then.
 */
const HANGING_MS = 15 * 60_000
/** This check asks the transaction coordinators for the details of at most this many transactions. */
const MAX_ASKED = 200
/** A producer that has only lost its connections is back within this time. */
const RECONNECT_MS = 1000

interface Gone {
  readonly clientId: string
  readonly goneMs: number
  readonly waitingGroupId: string | undefined
}

/** Finds the open transactions that hold up readers: those that are old, and those whose producer has gone. */
export async function openTransactionsOf(survey: Survey): Promise<Finding[]> {
  const gone = goneProducers(survey)
  const findings = await inPartitions(survey, gone)
  const withOffsets = [...gone].filter(
    ([id, { waitingGroupId }]) => waitingGroupId && !findings.some((one) => one.transactionalId === id),
  )
  for (const [id, producer] of survey.firstOf(withOffsets, MAX_ASKED, 'open transaction'))
    findings.push(...(await ongoing(survey, id, [], producer)))
  return findings
}

/** Returns the producers that have ended their connections to all brokers, by transactional id. */
function goneProducers({ transactors, nowMs, hasAllHistory, groups }: Survey): Map<string, Gone> {
  const gone = new Map<string, Gone>()
  for (const [id, all] of Map.groupBy(hasAllHistory ? transactors : [], ({ transactionalId }) => transactionalId)) {
    const goneMs = Math.max(...all.map((one) => one.goneMs ?? 0))
    if (goneMs === 0 || nowMs - goneMs < RECONNECT_MS || all.some(({ isConnected }) => isConnected)) continue
    const { waitingGroupId } = all.find((one) => groups.get(one.waitingGroupId ?? '')?.members.length) ?? {}
    gone.set(id, { clientId: all[0]!.clientId, goneMs, waitingGroupId })
  }
  return gone
}

async function inPartitions(survey: Survey, gone: ReadonlyMap<string, Gone>): Promise<Finding[]> {
  const { client, spans } = survey
  const heldUp = [...spans.values()].filter((span) => span.stable < span.end && readersOf(survey, span).length > 0)
  if (heldUp.length === 0) return []
  const firstOpen = (await openTransactions(client, heldUp)).filter(
    (one) => one.startOffset === spans.get(partitionKey(one))?.stable,
  )
  const open = Map.groupBy(firstOpen, ({ producerId }) => producerId)
  if (open.size === 0) return []
  const producerIds = survey.firstOf([...open.keys()], MAX_ASKED, 'open transaction')
  const ids = new Map(
    (await listTransactions(client, { producerIds })).map((one) => [one.producerId, one.transactionalId]),
  )
  const findings: Finding[] = []
  for (const producerId of producerIds) {
    const id = ids.get(producerId)
    const parts = open.get(producerId)!
    findings.push(...(id === undefined ? hanging(survey, parts) : await ongoing(survey, id, parts, gone.get(id))))
  }
  return findings
}

/**
 * Returns the consumers that an open transaction in this partition may be blocking. If a client is known to read the
 * partition with read_committed, the result is that client. If the brokers do not report isolation levels, the result
 * is all groups that read the topic.
 */
function readersOf(survey: Survey, span: Span): string[] {
  const reader = survey.partitionHistory.get(partitionKey(span))?.committedReader
  if (reader !== undefined) return [clientText(reader)]
  return survey.hasAllHistory ? [] : survey.groupsOf(span.topic).map((groupId) => `group ${groupId}`)
}

const heldUpText = (survey: Survey, parts: readonly OpenTransaction[]): string[] =>
  parts.slice(0, 3).map((part) => {
    const span = survey.spans.get(partitionKey(part))!
    const waiting = count(span.end - span.stable, 'record')
    return `${partitionKey(span)}: read_committed ends at offset ${span.stable}, before ${waiting}; read by ${listed(readersOf(survey, span))}.`
  })

async function ongoing(
  survey: Survey,
  transactionalId: string,
  parts: readonly OpenTransaction[],
  gone: Gone | undefined,
): Promise<Finding[]> {
  const info = await transactionInfo(survey.client, transactionalId)
  if (info?.transactionState !== 'Ongoing') return []
  const openMs = survey.nowMs - info.transactionStartTimeMs
  if (gone) return [abandoned(survey, transactionalId, parts, gone, info.transactionTimeoutMs - openMs)]
  if (openMs < Math.max(LONG_MS, TIMEOUT_SHARE * info.transactionTimeoutMs)) return []
  const { topic, partition } = parts[0]!
  return [
    {
      kind: 'open-transaction',
      key: [transactionalId],
      severity: 'error',
      summary: `The transaction of ${transactionalId} has been open for ${duration(openMs)}, and holds up the readers of ${listed(parts.map((part) => part.topic))}.`,
      evidence: [
        ...heldUpText(survey, parts),
        `Its coordinator aborts it after ${duration(info.transactionTimeoutMs)}.`,
      ],
      advice:
        'Let the producer commit or abort on every path; in Flink, check that checkpoints complete. A lower ' +
        'transaction.timeout.ms frees the readers sooner, but the records of a transaction that expires are lost. ' +
        'A producer that starts with the same transactional id aborts the transaction at once.',
      transactionalId,
      topic,
      partition,
    },
  ]
}

function abandoned(
  survey: Survey,
  transactionalId: string,
  parts: readonly OpenTransaction[],
  { clientId, goneMs, waitingGroupId: groupId }: Gone,
  leftMs: number,
): Finding {
  const [first] = parts
  const waiting = first ? `the readers of ${listed(parts.map(({ topic }) => topic))}` : `group ${groupId}`
  return {
    kind: 'open-transaction',
    key: [transactionalId, 'gone'],
    severity: 'error',
    summary: `The producer of ${transactionalId} has gone, and its open transaction holds up ${waiting}.`,
    evidence: [
      `${clientSubject(clientId)} disconnected ${duration(survey.nowMs - goneMs)} ago, without a commit or an abort.`,
      ...heldUpText(survey, parts),
      ...(groupId === undefined
        ? []
        : [`Group ${groupId} cannot begin to read, since the transaction holds its offsets.`]),
      `Its coordinator aborts it in ${duration(leftMs)}.`,
    ],
    advice: 'A producer that starts with the same transactional id ends the wait at once.',
    command: `Unless the application commits the transaction after a restart, as Flink does, abort it: ${survey.client.commands.terminateTransaction(transactionalId)}`,
    transactionalId,
    clientId,
    ...(first && { topic: first.topic, partition: first.partition }),
    ...(groupId !== undefined && { groupId }),
  }
}

function hanging(survey: Survey, parts: readonly OpenTransaction[]): Finding[] {
  const { topic, partition, producerId, lastTimestamp, startOffset } = parts[0]!
  const idleMs = survey.client.system.clock.wallMs() - lastTimestamp
  if (idleMs < HANGING_MS) return []
  return [
    {
      kind: 'open-transaction',
      key: [topic, String(producerId)],
      severity: 'error',
      summary: `A transaction of producer ${producerId} hangs, and holds up the readers of ${topic}.`,
      evidence: [
        ...heldUpText(survey, parts),
        `No coordinator lists the transaction, and its last record is ${duration(idleMs)} old.`,
      ],
      advice: '',
      command: `Abort it: ${survey.client.commands.abortTransaction({ topic, partition }, startOffset)}`,
      topic,
      partition,
    },
  ]
}
