import type { LoggedRefusal } from '../../../../protocol/observations.ts'
import { remedyFor } from '../../../../protocol/remedies.ts'
import { explainDenial } from '../../../journal/denial-text.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { aboutSubjects, count, duration, sentence } from '../words.ts'
import { isFindingOf } from './refusals.ts'

const MAX_LISTED = 10

const isLifted = ({ denial }: LoggedRefusal): boolean => denial?.isLifted === true

/** Describes the latest refusals that no retry cures, unless a finding has them. One refusal may be on purpose. */
export function recentRefusals({ refusals, nowMs, client }: Survey, findings: readonly Finding[]): string[] {
  const found = findings.filter(({ kind }) => kind === 'client-refused')
  const others = refusals
    .filter((one) => !found.some((finding) => isFindingOf(finding, one)))
    .sort((one, other) => Number(isLifted(one)) - Number(isLifted(other)) || other.lastMs - one.lastMs)
  const sentences = others.slice(0, MAX_LISTED).map((one) => {
    const who = one.clientId === '' ? `A client on ${one.host}` : `Client ${one.clientId}`
    const when = `${one.count > 1 ? `${count(one.count, 'time')}, last ` : ''}${duration(nowMs - one.lastMs)} ago`
    const reason = one.message === undefined ? '' : ` ${sentence(one.message)}`
    const rest = one.denial
      ? ` ${explainDenial(one.denial, client.commands)}`
      : `${reason} ${remedyFor(one.error, one.message)}`
    return `${who} got ${one.error} from ${one.api}${aboutSubjects(one)}, ${when}.${rest}`
  })
  const rest = others.length - MAX_LISTED
  return rest > 0 ? [...sentences, `Not shown: ${count(rest, 'earlier refusal')}.`] : sentences
}
