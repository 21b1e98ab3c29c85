// These types become declarations of the package, and so import nothing.

export const FINDING_KINDS = [
  'advertised-address',
  'partition-offline',
  'too-few-in-sync',
  'missing-topic',
  'twin-topic',
  'missed-records',
  'group-rebalancing',
  'group-stuck',
  'idle-members',
  'open-transaction',
  'hot-partition',
  'compaction-behind',
  'min-insync-replicas',
] as const

export type FindingKind = (typeof FINDING_KINDS)[number]

/** Something that goes wrong in a cluster or in its clients. */
export interface Finding {
  readonly kind: FindingKind
  /** With `error`, records do not reach their readers now. */
  readonly severity: 'error' | 'warning'
  /** What is wrong, in one sentence. */
  readonly summary: string
  /** What was seen. */
  readonly evidence: readonly string[]
  /** What to change. */
  readonly advice: string
  readonly topic?: string
  readonly partition?: number
  readonly groupId?: string
  readonly clientId?: string
  readonly transactionalId?: string
}
