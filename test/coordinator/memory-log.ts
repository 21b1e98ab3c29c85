import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { BatchView } from '../../protocol/records/batch.ts'
import type { CoordinatorLog, TransactionalWrite, TransactionProof } from '../../src/coordinator/runtime/ports.ts'

interface Waiting {
  partition: number
  /** Position of the batch in its partition. */
  index: number
  resolve: () => void
  reject: (error: unknown) => void
}

/**
 * An in-memory log for the partitions of a coordinator's internal topic. By default each append is committed at once.
 * If `isHeld` is set, an append stays uncommitted until the test calls `commitNext`.
 */
export class MemoryLog implements CoordinatorLog {
  readonly batches = new Map<number, Buffer[]>()
  /** If true, each append stays pending until the test calls `commitNext` or `rejectNext`. */
  isHeld = false
  maxBatchBytes = 1048588
  /** If this is set, the next append fails with this error code and writes nothing. */
  failNext: ErrorCode | undefined
  /** The error code with which the log refuses transactional batches. With NONE it accepts them. */
  refusal: ErrorCode = ErrorCode.NONE
  /**
   * The arguments of each call of `verify`. Before a transactional write, the coordinator calls `verify` to make sure
   * that the client's transaction includes the log partition (KIP-890).
   */
  readonly verified: (TransactionalWrite & { partition: number })[] = []
  verdict: ErrorCode = ErrorCode.NONE
  /**
   * The `proof` argument of each transactional append. A real log uses the proof to check that the partition belongs to
   * the transaction. This fake log only records the proof.
   */
  readonly proofs: TransactionProof[] = []
  #waiting: Waiting[] = []

  append(partition: number, batch: Buffer, proof?: TransactionProof): Promise<void> {
    if (proof) this.proofs.push(proof)
    if (this.failNext !== undefined) {
      const code = this.failNext
      this.failNext = undefined
      throw new ProtocolError(code)
    }
    const batches = this.batches.get(partition) ?? []
    this.batches.set(partition, batches)
    const view = BatchView.at(Buffer.from(batch))
    const last = batches.at(-1)
    view.setBaseOffset(last ? BatchView.at(last).nextOffset : 0)
    const index = batches.push(view.bytes) - 1
    if (!this.isHeld) return Promise.resolve()
    return new Promise((resolve, reject) => this.#waiting.push({ partition, index, resolve, reject }))
  }

  rulesOf(_partition: number, codec: number) {
    return { maxBytes: this.maxBatchBytes, codec }
  }

  refusalOf(): ErrorCode {
    return this.refusal
  }

  async verify(partition: number, write: TransactionalWrite) {
    this.verified.push({ ...write, partition })
    return { errorCode: this.verdict, proof: { verification: write.transactionalId } }
  }

  async *read(partition: number): AsyncIterable<Buffer> {
    yield* [...(this.batches.get(partition) ?? [])]
  }

  get waiting(): number {
    return this.#waiting.length
  }

  /** Commits the oldest waiting batch. */
  commitNext(): void {
    this.#waiting.shift()!.resolve()
  }

  /**
   * Fails the oldest pending append with `code`, along with all other pending appends to its partition. If `isGone` is
   * true, their batches are also removed from the log.
   */
  rejectNext(code: ErrorCode, isGone = true): void {
    const { partition, index } = this.#waiting[0]!
    if (isGone) this.batches.get(partition)!.splice(index)
    for (const one of this.#waiting) if (one.partition === partition) one.reject(new ProtocolError(code))
    this.#waiting = this.#waiting.filter((one) => one.partition !== partition)
  }
}
