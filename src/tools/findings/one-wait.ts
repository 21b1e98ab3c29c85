import type { Finding } from './finding.ts'
import { count, listed } from './words.ts'

const MAX_TOPICS_SHOWN = 5

/**
 * Folds the findings about waiting partitions into one, because one failure causes them all and one command ends them.
 * That finding also stands for `partition-offline` in the same topics.
 */
export function withOneWait(findings: readonly Finding[]): readonly Finding[] {
  const waits = findings.filter(({ kind }) => kind === 'partition-waiting')
  const [first] = waits
  if (first === undefined) return findings
  const topics = new Set(waits.map(({ topic }) => topic!))
  const others = findings.filter(
    ({ kind, topic }) => kind !== 'partition-waiting' && !(kind === 'partition-offline' && topics.has(topic!)),
  )
  if (waits.length === 1) return [...others, first]
  const { kind, severity, advice, command } = first
  const summary = `${count(topics.size, 'topic')} have partitions without a leader, whose most complete replica may be on a broker that is down.`
  const evidence = waits.slice(0, MAX_TOPICS_SHOWN).map((one) => `${one.topic}: ${one.evidence[0]}`)
  if (waits.length > MAX_TOPICS_SHOWN) evidence.push(`Also waiting: ${listed([...topics].slice(MAX_TOPICS_SHOWN))}.`)
  return [...others, { kind, severity, summary, evidence, advice, command }]
}
