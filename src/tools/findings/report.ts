import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { lacksApi } from '../client/client.ts'
import { ClientError, NotOffered } from '../client/client-error.ts'
import { FINDING_KINDS, type Finding } from './finding.ts'
import { withOneWait } from './one-wait.ts'
import { count, sentence } from './words.ts'

/**
 * The maximum number of reported problems of one kind. The limit is needed because a single mistake can affect
 * thousands of topics.
 */
const MAX_OF_A_KIND = 20

export interface Report {
  /**
   * The detected problems. Errors come before warnings. Problems of equal severity are in the order of FINDING_KINDS.
   */
  readonly findings: readonly Finding[]
  /** Sentences for the user that say which checks could not run, and why. */
  readonly unchecked: readonly string[]
  /**
   * Lists the checks that could not run because something went wrong, such as a broker not responding. The list is
   * empty for a healthy cluster. A check that is merely unsupported, or forbidden by ACLs, does not count as a failure.
   */
  readonly failures: readonly string[]
  /** Describes the groups that may be stuck or healthy, if there are any. They are neither findings nor failures. */
  readonly undecided?: readonly Finding[]
  /** Describes what may be deliberate, or a step of a change in progress, if there is any. These are no findings. */
  readonly notes?: readonly Finding[]
  /** Describes recent refusals that no retry cures, if there are any. They are no findings either. */
  readonly refused?: readonly string[]
}

/** Collects the sentences that say what could not be checked, and why. */
export class Unchecked {
  readonly sentences = new Set<string>()
  readonly failures = new Set<string>()

  add(what: string, why: Error): void {
    const text = `${what} could not be checked. ${sentence(reasonOf(why))}`
    this.sentences.add(text)
    if (!isNotOffered(why)) this.failures.add(text)
  }

  /** Carries over an earlier report's messages about checks that could not run. */
  include({ unchecked, failures }: Report): void {
    for (const text of unchecked) this.sentences.add(text)
    for (const text of failures) this.failures.add(text)
  }

  /**
   * If `answer` is an Error, records that `what` could not be checked, and returns undefined. Otherwise returns
   * `answer`.
   */
  note<Answer>(what: string, answer: Answer | Error): Answer | undefined {
    if (!(answer instanceof Error)) return answer
    this.add(what, answer)
    return undefined
  }
}

const isDenied = (errorCode: number): boolean => errorName(errorCode).endsWith('_AUTHORIZATION_FAILED')

/** Returns whether an error says that the broker lacks a feature, or that the user lacks a permission. */
export function isNotOffered(error: Error): boolean {
  if (lacksApi(error)) return true
  if (!(error instanceof ClientError) || error.errorCode === undefined) return error instanceof NotOffered
  return error.errorCode === ErrorCode.UNSUPPORTED_VERSION || isDenied(error.errorCode)
}

function reasonOf(error: Error): string {
  if (!(error instanceof ClientError) || error.errorCode === undefined) return error.message
  const name = errorName(error.errorCode)
  return isDenied(error.errorCode)
    ? `The ACLs do not allow this user to ask (${name}).`
    : `The broker answered with ${name}.`
}

const rank = ({ severity, kind }: Finding): number =>
  (severity === 'error' ? 0 : FINDING_KINDS.length) + FINDING_KINDS.indexOf(kind)

/**
 * Builds a sorted report of the detected problems. The report includes only a limited number of problems of each kind.
 */
export function reportOf(all: readonly Finding[], { sentences, failures }: Unchecked): Report {
  const limited = (some: readonly Finding[]) => [...Map.groupBy(some, ({ kind }) => kind).values()].flatMap(firstOfKind)
  const findings = limited(withOneWait(all.filter(({ isNote }) => !isNote)))
  findings.sort((one, other) => rank(one) - rank(other))
  const notes = limited(all.filter(({ isNote }) => isNote))
  return {
    findings,
    ...(notes.length > 0 && { notes }),
    unchecked: [...sentences].sort(),
    failures: [...failures].sort(),
  }
}

/**
 * Returns at most MAX_OF_A_KIND of the findings, errors before warnings. If any are left out, a note with their count
 * is added to the last finding in the result.
 */
function firstOfKind(findings: Finding[]): Finding[] {
  const first = findings
    .sort((one, other) => rank(one) - rank(other) || (one.summary < other.summary ? -1 : 1))
    .slice(0, MAX_OF_A_KIND)
  if (first.length === findings.length) return first
  const last = first.pop()!
  const rest = `Not shown: ${count(findings.length - MAX_OF_A_KIND, 'more finding')} of this kind.`
  return [...first, { ...last, evidence: [...last.evidence, rest] }]
}
