import { batches } from '../../../../protocol/records/batch.ts'
import type { Partition } from '../../../replica/partition.ts'
import { HeldBack, heldBackText } from '../../client/held-back.ts'
import { type ClusterView, transactionsOf } from '../../local-cluster/cluster-view.ts'

const READ_BYTES = 1024 * 1024

/** Keeps `latest` from returning a state that lacks records which were committed before the call. */
export class CurrentState {
  readonly #view: ClusterView
  /** By partition index, the offset that the last stable offset must reach. */
  readonly #needed = new Map<number, number>()

  constructor(view: ClusterView) {
    this.#view = view
  }

  /** Names the open transaction that holds back such records, if there is one. */
  async obstacle(partitions: readonly Partition[]): Promise<string | undefined> {
    for (const one of partitions)
      if (!this.#needed.has(one.index)) this.#needed.set(one.index, await heldBackUntil(one))
    const held = partitions.find(
      (one) => one.lastStableOffset < Math.min(this.#needed.get(one.index)!, one.highWatermark),
    )
    if (held === undefined) return undefined
    const { topic, index: partition, log, lastStableOffset } = held
    const producer = [...log.producers.producers.values()].find((one) => one.txnFirstOffset === lastStableOffset)
    const open = this.#view.coordinators
      .flatMap((broker) => transactionsOf(broker))
      .find(({ producerId }) => producerId === producer?.producerId)
    return `${heldBackText(open?.transactionalId, { topic, partition }, lastStableOffset)}: commit or abort it`
  }
}

async function heldBackUntil({ log, lastStableOffset, highWatermark: upTo }: Partition): Promise<number> {
  const held = new HeldBack()
  for (let offset = lastStableOffset; offset < upTo;) {
    offset = Math.max(offset, log.logStartOffset)
    const slice = await log.read({ offset, maxBytes: READ_BYTES, upTo, minOneBatch: true })
    if (slice.bytes === 0) break
    for (const batch of batches(Buffer.concat(slice.records))) {
      held.add(batch)
      offset = batch.nextOffset
    }
  }
  return held.end
}
