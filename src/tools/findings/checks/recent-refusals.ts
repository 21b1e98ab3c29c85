import { remedyFor } from '../../../../protocol/remedies.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { aboutSubjects, count, duration, sentence } from '../words.ts'

const MAX_LISTED = 10

/** Describes the latest refusals that no retry cures, unless a finding has them. One refusal may be on purpose. */
export function recentRefusals({ refusals, nowMs }: Survey, findings: readonly Finding[]): string[] {
  const found = findings.filter(({ kind }) => kind === 'client-refused')
  const others = refusals
    .filter((one) => !found.some(({ clientId = '', topic }) => clientId === one.clientId && topic === one.topic))
    .sort((one, other) => other.lastMs - one.lastMs)
  const sentences = others.slice(0, MAX_LISTED).map((one) => {
    const who = one.clientId === '' ? `A client on ${one.host}` : `Client ${one.clientId}`
    const when = `${one.count > 1 ? `${count(one.count, 'time')}, last ` : ''}${duration(nowMs - one.lastMs)} ago`
    const reason = one.message === undefined ? '' : ` ${sentence(one.message)}`
    return `${who} got ${one.error} from ${one.api}${aboutSubjects(one)}, ${when}.${reason} ${remedyFor(one.error)}`
  })
  const rest = others.length - MAX_LISTED
  return rest > 0 ? [...sentences, `Not shown: ${count(rest, 'earlier refusal')}.`] : sentences
}
