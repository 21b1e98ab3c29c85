// Keep this file free of imports. Its types are part of the package's public type declarations, and anything it
// imported would be pulled in too.

/** The kinds of problems that the checks can detect. A report lists problems of equal severity in this order. */
export const FINDING_KINDS = [
  'no-quorum',
  'voter-abstains',
  'broker-down',
  'controller-down',
  'controller-not-voting',
  'voter-unreachable',
  'controller-login',
  'authorizer-differs',
  'stepped-back',
  'dns-failing',
  'certificate-expiring',
  'certificate-unusable',
  'disk-offline',
  'disk-full',
  'disk-slow',
  'disk-behind',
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
  'cleaning-held',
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
  'too-few-replicas',
  'setting-overruled',
  'replication-throttled',
  'old-api-version',
  'first-batch-saved',
  'not-checked',
] as const

export type FindingKind = (typeof FINDING_KINDS)[number]

/** A problem that was detected in a cluster or in its clients, with evidence and advice. */
export interface PublicFinding {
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
  /** The commit of a stuck group, or else where it has begun to read. Its consumer may fail at another record. */
  readonly offset?: number
  readonly groupId?: string
  readonly clientId?: string
  readonly transactionalId?: string
}

/** A finding as its check returns it. Users get it through `published`. */
export interface Finding extends PublicFinding {
  /**
   * Tells it from the others of its kind, and stays the same while the problem lasts. The default is the node, topic,
   * partition, group, client and transactional id, so a check sets it if one of these is only an example.
   */
  readonly key?: readonly (string | number | boolean | undefined)[]
  /** True if it may be deliberate or passing. A report lists it apart from its findings. */
  readonly isNote?: boolean
  /** The rest of the advice: sentences with a command that needs the running cluster. */
  readonly command?: string | undefined
  /** A line of `evidence` that names a record, and the line with that record's contents, which `published` puts there. */
  readonly quote?: { readonly line: string; readonly withContents: string } | undefined
}

/** Returns a text that is equal for the findings of one problem in successive reports. */
export const identityOf = ({ kind, key, ...of }: Finding): string =>
  JSON.stringify([kind, key ?? [of.nodeId, of.topic, of.partition, of.groupId, of.clientId, of.transactionalId]])

/** For logs and for what goes into a bug report, which reach people who may not read the topic. */
export const withoutContents = (finding: Finding): Finding => ({ ...finding, quote: undefined })

export const published = ({ key, isNote, command = '', quote, ...finding }: Finding): PublicFinding => ({
  ...finding,
  evidence: finding.evidence.map((line) => (line === quote?.line ? quote.withContents : line)),
  advice: `${finding.advice} ${command}`.trim(),
})

export function paragraphOf(finding: Finding): string {
  const { summary, evidence, advice } = published(finding)
  return [summary, ...evidence, advice].join(' ').trim()
}
