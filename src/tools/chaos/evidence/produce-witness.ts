import type { ProduceRequest, ProduceResponse } from '../../../../protocol/api/00-produce.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { type BatchView, batches } from '../../../../protocol/records/batch.ts'
import { parseMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { isInternalTopic } from '../../../api/internal-topics.ts'
import type { Partition } from '../../../replica/partition.ts'
import type { AppendListener } from '../../../replica/types.ts'
import type { Link } from './clients.ts'
import type { History } from './history.ts'
import type { PartitionHistory } from './partition-history.ts'
import { Flag } from './sends.ts'

type Response = typeof ProduceResponse.Input

const ACKS_ALL = -1
/** How many batches to look back in a partition to find the original of a duplicate. */
const MAX_APPENDS_SEARCHED = 10_000

/**
 * Records which batches producers send, at which offsets the leaders append them, and which responses the producers
 * receive.
 */
export class ProduceWitness {
  readonly #history: History
  /**
   * Links a log append to the Produce request that caused it. The key is a batch's Buffer, which the request and the
   * append share. The value is the batch's index in the list of recorded sends.
   */
  readonly #sendOfBytes = new WeakMap<Buffer, number>()
  readonly #sendsOfRequest = new WeakMap<ProduceRequest, Map<PartitionHistory, number>>()
  readonly #sourcesOfLink = new WeakMap<Link, Map<string, number>>()

  constructor(history: History) {
    this.#history = history
  }

  requested(request: ProduceRequest, link: Link): void {
    const history = this.#history
    const sends = new Map<PartitionHistory, number>()
    this.#sendsOfRequest.set(request, sends)
    if (request.transactionalId && !history.transactionalIds.has(request.transactionalId)) {
      history.transactionalIds.add(request.transactionalId)
      history.countObject()
    }
    for (const { name, topicId, partitionData } of request.topicData) {
      for (const { index, records } of partitionData) {
        const partition = history.find(name, topicId, index)
        if (partition === undefined || records === null || isInternalTopic(partition.topic)) continue
        const send = this.#add(records, partition, link, request.acks)
        if (send === undefined) continue
        sends.set(partition, send)
        this.#sendOfBytes.set(records, send)
        partition.producers.add(link.client)
        partition.produced += history.sends.recordCount(send)
        partition.lastUsedMs = partition.lastWriteMs = history.nowMs
        history.failures.sawTraffic(partition, partition.lastUsedMs)
        history.onStep?.('send', { partition })
      }
    }
  }

  /** Records the outcome of a Produce request. `response` is undefined if the client gets no response. */
  answered(request: ProduceRequest, response: Response | undefined): void {
    const history = this.#history
    const { sends, nowMs } = history
    const sent = this.#sendsOfRequest.get(request)
    if (sent === undefined) return
    for (const send of sent.values()) sends.answeredMs.set(send, nowMs)
    const isPartlyRefused = response?.responses.some((topic) => topic.partitionResponses.some((one) => one.errorCode))
    for (const { name, topicId, partitionResponses } of response?.responses ?? []) {
      for (const { index, errorCode = ErrorCode.NONE } of partitionResponses) {
        const send = sent.get(history.find(name, topicId, index)!)
        if (send === undefined) continue
        sends.answers.set(send, errorCode)
        if (isPartlyRefused) sends.mark(send, Flag.PARTLY_REFUSED)
      }
    }
    for (const partition of sent.keys()) history.onStep?.('result', { partition })
  }

  /**
   * Called whenever a leader appends a batch, to record the batch in the chaos run's history. This includes transaction
   * markers, and batches that a test writes without a Kafka client.
   */
  readonly appended: AppendListener = (leader: Partition, bytes, { firstOffset, duplicate }) => {
    const history = this.#history
    const { sends } = history
    if (isInternalTopic(leader.topic) || (history.isFull && !this.#sendOfBytes.has(bytes))) return
    const partition = history.of(leader)
    const send = this.#sendOfBytes.get(bytes) ?? this.#add(bytes, partition, undefined, ACKS_ALL)
    if (send === undefined) return
    sends.offsets.set(send, firstOffset)
    sends.leaderEpochs.set(send, duplicate ? leader.log.epochOf(firstOffset) : leader.leaderEpoch)
    if (duplicate) sends.mark(send, this.#differsFromOriginal(send, partition) ? Flag.REUSED_SEQUENCE : Flag.DUPLICATE)
    else partition.appended(send, firstOffset, leader)
  }

  /**
   * Returns whether a batch that the leader dropped as a duplicate actually has different content from the original.
   * Only the first record of each batch is compared.
   * @param send the dropped batch's index in the history of produced batches
   */
  #differsFromOriginal(send: number, { appends }: PartitionHistory): boolean {
    const { sends, records } = this.#history
    const contentOf = (one: number) => records.contents.get(sends.firstRecord(one))
    for (let at = appends.length - 1; at >= Math.max(appends.length - MAX_APPENDS_SEARCHED, 0); at--) {
      const original = appends.get(at)
      if ([sends.offsets, sends.leaderEpochs].every((column) => column.get(original) === column.get(send)))
        return contentOf(original) !== contentOf(send)
    }
    return false
  }

  /**
   * Records a producer's batch, and returns its index in `History.sends`. Returns undefined if the batch is malformed
   * or the recorded data has reached its size limit.
   */
  #add(bytes: Buffer, partition: PartitionHistory, link: Link | undefined, acks: number): number | undefined {
    const history = this.#history
    const { sends, records } = history
    if (sends.length >= history.maxRecords) history.markFull()
    if (history.isFull) return undefined
    const marker = link === undefined ? markerFlagOf(bytes) : undefined
    const result = marker === undefined ? history.addRecords(bytes, partition) : 'added'
    if (result === 'full') history.markFull()
    const [batch] = result === 'added' ? batches(bytes) : []
    if (batch === undefined) return undefined
    if (link !== undefined && !this.#sourcesOfLink.has(link)) this.#sourcesOfLink.set(link, new Map())
    const { producerId, isTransactional } = batch
    const source = { link, partition, acks, producerId, isTransactional }
    const sourceIndex = history.sourceIndex(source, link && this.#sourcesOfLink.get(link))
    const send = sends.add(sourceIndex, records.length, history.nowMs, batch.producerEpoch, batch.baseSequence)
    if (marker !== undefined) sends.mark(send, marker)
    return send
  }
}

/** Returns COMMIT_MARKER or ABORT_MARKER if the batch is a transaction marker, and undefined if it is a data batch. */
function markerFlagOf(bytes: Buffer): number | undefined {
  const [batch] = batches(bytes) as Iterable<BatchView | undefined>
  if (!batch?.isControl) return undefined
  const [record] = readRecords(batch)
  return parseMarker(record!)?.isCommit ? Flag.COMMIT_MARKER : Flag.ABORT_MARKER
}
