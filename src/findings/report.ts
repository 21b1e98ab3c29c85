import { errorName } from '../../protocol/errors.ts'
import { groupBy } from '../base/group-by.ts'
import { ClientError } from '../client/client-error.ts'
import { FINDING_KINDS, type Finding } from './finding.ts'
import { count, sentence } from './words.ts'

/** The maximum number of reported problems of one kind. A single mistake can affect thousands of topics. */
const MAX_OF_A_KIND = 20

export interface Report {
  /** The findings, with errors before warnings, and with the cluster's own state first. */
  readonly findings: readonly Finding[]
  /** Sentences for the user that say which checks could not run, and why. */
  readonly unchecked: readonly string[]
}

/** Collects the sentences that say what could not be checked, and why. */
export class Unchecked {
  readonly sentences = new Set<string>()

  add(what: string, why: Error | string): void {
    this.sentences.add(`${what} could not be checked. ${sentence(typeof why === 'string' ? why : reasonOf(why))}`)
  }

  /** Returns an answer. If the answer is an error, notes the error and returns undefined. */
  note<Answer>(what: string, answer: Answer | Error): Answer | undefined {
    if (!(answer instanceof Error)) return answer
    this.add(what, answer)
    return undefined
  }
}

function reasonOf(error: Error): string {
  if (!(error instanceof ClientError) || error.errorCode === undefined) return error.message
  const name = errorName(error.errorCode)
  return name.endsWith('_AUTHORIZATION_FAILED')
    ? `The ACLs do not allow this user to ask (${name}).`
    : `The broker answered with ${name}.`
}

/** Sorts the findings, and limits the number of findings of each kind. */
export function reportOf(all: readonly Finding[], { sentences }: Unchecked): Report {
  const rank = ({ severity, kind }: Finding) =>
    (severity === 'error' ? 0 : FINDING_KINDS.length) + FINDING_KINDS.indexOf(kind)
  const findings = [...groupBy(all, ({ kind }) => kind).values()].flatMap(firstOfKind)
  return { findings: findings.sort((one, other) => rank(one) - rank(other)), unchecked: [...sentences].sort() }
}

/** Limits the findings of one kind to MAX_OF_A_KIND. The last finding that is kept says how many were left out. */
function firstOfKind(findings: Finding[]): Finding[] {
  const first = findings.sort((one, other) => (one.summary < other.summary ? -1 : 1)).slice(0, MAX_OF_A_KIND)
  if (first.length === findings.length) return first
  const last = first.pop()!
  const rest = `Not shown: ${count(findings.length - MAX_OF_A_KIND, 'more finding')} of this kind.`
  return [...first, { ...last, evidence: [...last.evidence, rest] }]
}
