// What an Odradek broker tells tools about its tiered storage, as a part of `observations.ts`.
import type { TieredPartition } from './observations.ts'
import type { Offsets } from './offsets.ts'

/** A broker without a store leaves the added fields out. */
export interface LedTieredPartition extends TieredPartition {
  /** The age of the oldest record that the store lacks, or of an earlier one in its segment. */
  readonly unstoredMs?: number
  /** Offsets behind the log's end that the store has. */
  readonly beyond?: Offsets | undefined
}

/** Why a cluster may not change its store. */
export interface StoreProblem {
  readonly kind: 'foreign' | 'restoring' | 'unusable'
  readonly reason: string
  readonly sinceMs: number
  /** True if the store answers, so that waiting will not help. */
  readonly isRefused?: boolean
}

/** What an operator asks a broker to do. */
export type StoreTask =
  | { readonly kind: 'take-over' }
  /** Lists the topics that only the store has, and begins to delete the one with this id. */
  | { readonly kind: 'purge'; readonly topicId?: string | undefined }
  | {
      readonly kind: 'scrub' | 'accept-loss'
      /** Tells a repeated request from a new one. */
      readonly id: string
      /** Whether the segments are downloaded. */
      readonly reads: boolean
      readonly topic?: string | undefined
      readonly partition?: number | undefined
    }

/** Returns undefined for anything but the JSON of a task. */
export function parseStoreTask(text: string): StoreTask | undefined {
  try {
    const { kind, id, reads, topic, partition, topicId } = JSON.parse(text)
    if (kind === 'take-over') return { kind }
    if (kind === 'purge') return topicId === undefined || typeof topicId === 'string' ? { kind, topicId } : undefined
    const isScrub = (kind === 'scrub' || kind === 'accept-loss') && typeof id === 'string'
    // A partition of null, which is the JSON of NaN, must not come to mean all partitions.
    const hasScope =
      (topic === undefined || typeof topic === 'string') && (partition === undefined || Number.isInteger(partition))
    return isScrub && hasScope ? { kind, id, reads: reads === true, topic, partition } : undefined
  } catch {
    return undefined
  }
}

/** Offsets that the store has no intact copy of. The range is empty if only the files beside the records are lost. */
export interface RemoteLoss {
  readonly topic: string
  readonly partition: number
  readonly start: number
  readonly end: number
  readonly reason: string
  readonly isGivenUp: boolean
  /** True if it lies beyond the end of every replica's log. */
  readonly isBeyondDisks?: boolean
}

export interface StoreScrubRound {
  readonly id: string
  isRunning: boolean
  segments: number
  bytes: number
  readBytes: number
  /** Ranges that were listed or uploaded again. */
  repaired: number
  /** The tiered replicas of the broker. It checks those that it leads. */
  readonly partitions: { topic: string; partition: number; isLeader: boolean; localStart: number; failure?: string }[]
  readonly losses: readonly RemoteLoss[]
  /** Those that the answer leaves out. */
  moreLosses: number
}

/** A topic whose segments the cluster has uploaded, and that its metadata lacks. */
export interface UnknownTopic {
  readonly topic: string
  readonly topicId: string
  readonly bytes: number
}

export interface StoreEvidence {
  readonly name: string
  readonly problem?: StoreProblem | undefined
  /** The running or the last scrub. */
  readonly scrub?: StoreScrubRound | undefined
  /** The answer to a purge. */
  readonly unknown?: readonly UnknownTopic[] | undefined
  /** Why the take-over or the purge has failed. */
  readonly failure?: string | undefined
}
