import type { TruncationEvidence } from '../../../../protocol/observations.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { settingFor } from '../setting-for.ts'
import type { Survey } from '../survey.ts'
import { clientSubject, clientText, count, duration, offsetRange } from '../words.ts'

type Truncation = Survey['truncations'][number]

const MAX_EVIDENCE = 5

/** Finds acknowledged records that a replica had to remove because the new leader did not have them. */
export function lostRecords(survey: Survey): Finding[] {
  return [...Map.groupBy(survey.truncations, partitionKey)].flatMap(([key, all]) => {
    // A restarted broker does not know whether the records it truncates were ever acknowledged. Report such a
    // truncation only if the partition has an acks=1 producer, because records acknowledged with acks=all are safe from
    // truncation.
    const acksOneClient = survey.acksOneClients.get(key)
    const lost = withoutOverlaps(all.filter(({ reason }) => reason !== 'unknown' || acksOneClient !== undefined))
    if (lost.length === 0) return []
    const { topic, partition } = lost[0]!
    const records = count(
      lost.reduce((sum, one) => sum + one.records, 0),
      'acknowledged record',
    )
    const isCertain = lost.every(({ reason }) => reason !== 'unknown')
    const isUnclean = lost.some(({ reason }) => reason === 'replicated')
    const clientId = lost.find((one) => one.clientId !== undefined)?.clientId ?? (isCertain ? undefined : acksOneClient)
    return {
      kind: 'records-lost',
      key: [topic, partition],
      severity: isCertain ? 'error' : 'warning',
      summary: `Partition ${topic}-${partition} ${isCertain ? 'lost' : 'may have lost up to'} ${records}.`,
      evidence: lost.slice(0, MAX_EVIDENCE).map((one) => describe(one, survey.nowMs, acksOneClient)),
      advice: isUnclean
        ? 'An unclean election, also one that an operator asks for, loses records whatever the settings: start a broker of the former ISR instead. ' +
          'To make one rare, set unclean.leader.election.enable=false and min.insync.replicas=2 on a topic with three replicas, and produce with acks=all.'
        : `Let the producer wait for all replicas. ${settingFor(survey, clientId, 'acks')}`,
      topic,
      partition,
      ...(clientId !== undefined && { clientId }),
    } satisfies Finding
  })
}

/**
 * When several replicas truncate the same records, each replica reports the truncation. This function keeps only the
 * largest of such overlapping reports.
 */
function withoutOverlaps(truncations: readonly Truncation[]): Truncation[] {
  const kept: Truncation[] = []
  for (const one of truncations.toSorted((first, second) => second.records - first.records))
    if (!kept.some(({ leaderEpoch, from, to }) => leaderEpoch === one.leaderEpoch && from < one.to && one.from < to))
      kept.push(one)
  return kept.sort((first, second) => first.from - second.from)
}

function describe(
  { nodeId, from, to, atMs, reason, clientId }: Truncation,
  nowMs: number,
  acksOneClient?: string,
): string {
  const reasons: Record<TruncationEvidence['reason'], string> = {
    'acks=1': `${clientSubject(clientId ?? '')} had written there with acks=1, and was told that it had succeeded.`,
    replicated: 'The high watermark had passed these offsets, so consumers may have read the records.',
    unknown: `The broker had restarted and cannot know what it had acknowledged, but ${clientText(acksOneClient ?? '')} writes to the partition with acks=1.`,
  }
  return `Broker ${nodeId} removed ${offsetRange(from, to)} ${duration(nowMs - atMs)} ago, since the new leader did not have these records. ${reasons[reason]}`
}
