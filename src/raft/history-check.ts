import type { FetchResponse } from '../../protocol/api/01-fetch.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { BATCH_OVERHEAD, BatchView } from '../../protocol/records/batch.ts'
import type { Offset } from '../base/brand.ts'
import { isConsistent, type LeaderInfo } from './leader-info.ts'
import type { QuorumState } from './quorum-state.ts'
import type { CommittedBatch, Peer, SnapshotId } from './types.ts'

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number]

/** A deposed leader gives up its epoch well within this many fetch and election timeouts. */
const DEPOSED_TIMEOUTS = 5

/**
 * Finds out whether the leader lacks records that this node knows to be committed. Raft rules that out, unless voters
 * have lost their disks. A quorum that was founded anew uses the same epochs and offsets again, so the first fetch of
 * each epoch asks for the last committed batch and compares it (ADR 24).
 */
export class HistoryCheck {
  readonly #quorum: QuorumState
  #confirmedEpoch = -1
  /** The period in which a node has kept answering as the leader of an epoch that is over. */
  #outdated: { readonly epoch: number; readonly firstMs: number; readonly lastMs: number } | undefined

  constructor(quorum: QuorumState) {
    this.#quorum = quorum
  }

  /** The batch that the current leader must show before this node takes anything from it. */
  get wanted(): CommittedBatch | undefined {
    const { role, log } = this.#quorum
    return role.epoch === this.#confirmedEpoch ? undefined : log.lastCommitted
  }

  confirm(): void {
    this.#confirmedEpoch = this.#quorum.role.epoch
  }

  /** Judges the response to a fetch of the batch `wanted`. Returns whether replication may begin. */
  isShown(wanted: CommittedBatch, { divergingEpoch, snapshotId, records }: PartitionAnswer): boolean {
    const offset = wanted.endOffset - 1
    if (divergingEpoch.epoch >= 0) return this.#lost(`the leader has no offset ${offset} in epoch ${wanted.epoch}`)
    if (snapshotId.epoch >= 0) return true
    if (records === null || records.length < BATCH_OVERHEAD) return false
    const { nextOffset, maxTimestamp } = new BatchView(records, 0, BATCH_OVERHEAD)
    const isSame = nextOffset === wanted.endOffset && maxTimestamp === wanted.timestamp
    return isSame || this.#lost(`the leader has another record at offset ${offset}`)
  }

  /** Returns false if a voter has committed other records than this log has. It would stop under this node. */
  mayLead(voterId: number, committed: CommittedBatch): boolean {
    if (!this.#quorum.log.lacks?.(committed)) return true
    this.#quorum.effects.otherHistoryAt = voterId
    return false
  }

  allowsTruncation(offset: Offset): boolean {
    const committed = this.#committedOffset
    return offset >= committed || this.#lost(`the leader lacks the offsets ${offset} to ${committed - 1}`)
  }

  /** Returns whether a snapshot of the leader may replace this node's log. */
  allowsSnapshot({ offset, epoch }: SnapshotId): boolean {
    if (!this.allowsTruncation(offset)) return false
    const own = this.#quorum.log.committedEnd
    if (own === undefined || epoch === own.epoch || (epoch > own.epoch && offset > own.endOffset)) return true
    return this.#lost(`the leader has no offset ${own.endOffset - 1} in epoch ${own.epoch}`)
  }

  /** Looks at a Fetch response that Raft ignores, for a leader that this node could never follow. */
  ignored(from: Peer, errorCode: number, info: LeaderInfo): void {
    const quorum = this.#quorum
    const { epoch, leaderId, endpoints } = info
    const committed = quorum.log.committedEnd
    if (committed === undefined) return
    if (errorCode === ErrorCode.NONE && epoch === committed.epoch && !isConsistent(quorum, info))
      this.#lost(`node ${leaderId} leads epoch ${epoch}, which had another leader`)
    const isLeader =
      from.id === leaderId || endpoints.some(({ host, port }) => host === from.host && port === from.port)
    if (isLeader && epoch < committed.epoch && this.#keepsLeading(epoch))
      this.#lost(`node ${leaderId} leads epoch ${epoch}, although records of epoch ${committed.epoch} were committed`)
  }

  #keepsLeading(epoch: number): boolean {
    const { nowMs, config } = this.#quorum
    const roundMs = config.fetchTimeoutMs + config.electionTimeoutMs
    const before = this.#outdated
    const firstMs = before?.epoch === epoch && nowMs - before.lastMs < roundMs ? before.firstMs : nowMs
    this.#outdated = { epoch, firstMs, lastMs: nowMs }
    return nowMs - firstMs > DEPOSED_TIMEOUTS * roundMs
  }

  get #committedOffset(): Offset {
    const { role, log } = this.#quorum
    return Math.max(role.highWatermark, log.committedEnd?.endOffset ?? 0)
  }

  #lost(evidence: string): false {
    this.#quorum.effects.lostHistory = evidence
    return false
  }
}
