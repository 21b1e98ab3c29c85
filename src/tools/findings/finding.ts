// Keep this file free of imports. Its types are part of the package's public type declarations, and anything it
// imported would be pulled in too.

/** The kinds of problems that the checks can detect. A report lists problems of equal severity in this order. */
export const FINDING_KINDS = [
  'no-quorum',
  'voter-abstains',
  'broker-down',
  'controller-down',
  'stepped-back',
  'disk-offline',
  'disk-full',
  'disk-slow',
  'disk-nearly-full',
  'log-damaged',
  'metadata-damaged',
  'advertised-address',
  'partition-offline',
  'partition-waiting',
  'too-few-in-sync',
  'replica-out-of-sync',
  'replica-stuck',
  'records-lost',
  'memory-budget',
  'records-set-aside',
  'client-refused',
  'client-throttled',
  'missing-topic',
  'twin-topic',
  'missed-records',
  'records-deleted',
  'unread-partitions',
  'group-rebalancing',
  'group-stuck',
  'lag-growing',
  'offset-beyond-end',
  'commits-out-of-order',
  'idle-members',
  'open-transaction',
  'hot-partition',
  'timestamps-in-seconds',
  'producer-per-record',
  'compaction-behind',
  'remote-read-failed',
  'store-barred',
  'store-ahead',
  'uploads-behind',
  'min-insync-replicas',
  'not-checked',
] as const

export type FindingKind = (typeof FINDING_KINDS)[number]

/** A problem that was detected in a cluster or in its clients, with evidence and advice. */
export interface Finding {
  readonly kind: FindingKind
  /** The severity of the problem. It is `error` if records currently fail to reach their consumers. */
  readonly severity: 'error' | 'warning'
  /** What is wrong, in one sentence. */
  readonly summary: string
  /** Sentences that describe the observations from which the problem was inferred. */
  readonly evidence: readonly string[]
  /** What the user should change. */
  readonly advice: string
  readonly nodeId?: number
  readonly topic?: string
  readonly partition?: number
  /** The offset at which a group without a commit is stuck, if that is certain. */
  readonly offset?: number
  readonly groupId?: string
  readonly clientId?: string
  readonly transactionalId?: string
}
