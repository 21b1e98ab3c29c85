import { isFindingOf } from './checks/refusals.ts'
import type { Finding, FindingKind } from './finding.ts'
import type { Survey } from './survey.ts'

/** A node logs the cause of these when it happens. */
const LOGGED_KINDS: readonly FindingKind[] = [
  'no-quorum',
  'voter-abstains',
  'broker-down',
  'controller-down',
  'controller-not-voting',
  'controller-login',
  'authorizer-differs',
  'certificate-unusable',
  'setting-overruled',
  'stepped-back',
  'dns-failing',
  'disk-offline',
  'disk-full',
  'disk-slow',
  'log-damaged',
  'metadata-damaged',
  'partition-waiting',
  'replica-stuck',
  'records-set-aside',
  'remote-read-failed',
  'store-barred',
  'store-ahead',
]

/** Returns whether the log of a node has told of a finding already. */
export const isLogged = ({ refusals }: Survey, finding: Finding): boolean =>
  finding.kind === 'client-refused'
    ? refusals.some((one) => isFindingOf(finding, one))
    : LOGGED_KINDS.includes(finding.kind)
