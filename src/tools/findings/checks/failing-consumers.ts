import type { Departure, Receipt } from '../../../../protocol/observations.ts'
import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { groupBy } from '../../../base/group-by.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import type { GroupOffset } from '../groups.ts'
import { MAX_READ, RESTART_MS, skipCommand } from '../stalls.ts'
import type { Survey } from '../survey.ts'
import { count, duration } from '../words.ts'

/** A consumer that has failed at a record this often, and is back at it, is in a crash loop. */
const FAILURES = 2
const SHOWN_BYTES = 100

/** The first record that a group has not committed, and what its consumers have done since they first received it. */
interface Attempts extends GroupOffset {
  readonly record: DecodedRecord
  readonly isCommitted: boolean
  /** The departures of members that had received the record. */
  readonly failures: readonly Departure[]
  /** The last time that the record was received. */
  readonly last: Receipt
}

export interface FailingConsumers {
  readonly findings: Finding[]
  /** A sentence for each group whose requests are also those of a healthy application that is stopped or restarted. */
  readonly undecided: ReadonlyMap<string, string>
}

/**
 * Judges consumers by repeats, without waiting for minutes to pass. Brokers keep the evidence only with
 * odradek.findings.repeats.enable.
 */
export async function failingConsumers(survey: Survey): Promise<FailingConsumers> {
  const findings: Finding[] = []
  const undecided = new Map<string, string>()
  for (const [groupId, ofGroup] of groupBy(await attemptsOf(survey), ({ groupId }) => groupId)) {
    const loops = ofGroup.filter((one) => isLoop(one) && isRunning(survey, one))
    const certain = loops.find(
      (one) => one.isCommitted && one.failures.filter(({ hasLeft }) => hasLeft).length >= FAILURES,
    )
    const dead = ofGroup.find((one) => isDead(survey, one))
    if (certain) findings.push(findingOf(survey, certain))
    else if (loops[0]) undecided.set(groupId, doubtOfLoop(loops[0]))
    else if (dead) undecided.set(groupId, doubtOfEnd(survey, dead))
  }
  return { findings, undecided }
}

const isLoop = ({ failures, last }: Attempts): boolean =>
  failures.length > FAILURES || (failures.length === FAILURES && last.sinceMs > failures.at(-1)!.atMs)

const isRunning = ({ groups, nowMs }: Survey, { groupId, failures }: Attempts): boolean =>
  groups.get(groupId)?.members.length !== 0 || nowMs - failures.at(-1)!.atMs <= RESTART_MS

/** Returns whether the last member has left with the record, and more records have come since. */
function isDead({ groups, groupHistory, spans }: Survey, one: Attempts): boolean {
  const hasEnded = one.failures.at(-1) === groupHistory.get(one.groupId)!.departures!.at(-1)
  const isEmpty = groups.get(one.groupId)?.members.length === 0
  return one.isCommitted && isEmpty && hasEnded && spans.get(partitionKey(one))!.stable > one.last.to
}

async function attemptsOf(survey: Survey): Promise<Attempts[]> {
  const suspects = await suspectsOf(survey)
  const all: Attempts[] = []
  for (const place of survey.firstOf(suspects, MAX_READ, 'uncommitted record')) {
    const span = survey.spans.get(partitionKey(place))
    const [record] = span ? await survey.firstRecords(span, place.offset, span.stable) : []
    const failures = record ? failuresAt(survey, place, record.offset) : []
    if (record && failures.length > 0)
      all.push({ ...place, record, failures, last: receiptsOf(survey, place, record.offset).at(-1)! })
  }
  return all
}

/**
 * Returns where a group would begin, at its commit or where it has begun before, if it has lost a member there. A broker
 * can hold far more commits than receipts, so partitions without receipts are left out before anything is copied.
 */
async function suspectsOf(survey: Survey): Promise<(GroupOffset & { readonly isCommitted: boolean })[]> {
  const groups = [...survey.groupHistory.values()].filter(({ departures }) => departures?.length)
  const partitions = [...survey.partitionHistory.values()].filter(({ receipts }) => receipts?.length)
  if (groups.length === 0 || partitions.length === 0) return []
  const keys = new Set(partitions.map(partitionKey))
  const ofReceived = (await survey.offsets()).filter((one) => keys.has(partitionKey(one)))
  const offsets = groupBy(ofReceived, ({ groupId }) => groupId)
  const received = groupBy(partitions, ({ topic }) => topic)
  return groups.flatMap(({ groupId, newReaders }) => {
    const commits = offsets.get(groupId) ?? []
    const committed = new Set(commits.map(partitionKey))
    const beginnings = newReaders.flatMap(({ topic, clientId }) =>
      (received.get(topic) ?? []).flatMap(({ partition, receipts }) => {
        const offset = receipts?.findLast((one) => one.clientId === clientId)?.from
        const place = { groupId, topic, partition, isCommitted: false }
        return offset === undefined || committed.has(partitionKey(place)) ? [] : { ...place, offset }
      }),
    )
    const places = [...commits.map((one) => ({ ...one, isCommitted: true })), ...beginnings]
    return places.filter((place) => failuresAt(survey, place, place.offset).length > 0)
  })
}

/** Returns the connections of a group's clients that have received an offset, oldest first. */
function receiptsOf({ partitionHistory, groupHistory }: Survey, place: GroupOffset, offset: number): Receipt[] {
  const { clientIds = [] } = groupHistory.get(place.groupId)!
  return (partitionHistory.get(partitionKey(place))?.receipts ?? [])
    .filter(({ clientId, from, to }) => clientIds.includes(clientId) && from <= offset && offset < to)
    .sort((one, other) => one.sinceMs - other.sinceMs)
}

/** Returns the departures that ended a connection with the offset. Each connection explains one departure at most. */
function failuresAt(survey: Survey, place: GroupOffset, offset: number): Departure[] {
  const receipts = receiptsOf(survey, place, offset)
  return survey.groupHistory.get(place.groupId)!.departures!.filter(({ atMs }, index, all) => {
    const earlierMs = all[index - 1]?.atMs ?? 0
    return receipts.some(({ sinceMs }) => earlierMs < sinceMs && sinceMs <= atMs)
  })
}

const placeText = (one: Attempts): string => `offset ${one.record.offset} of ${partitionKey(one)}`

function recordText({ record: { key, value } }: Attempts): string {
  const text = (bytes: Buffer | null) =>
    bytes === null
      ? 'null'
      : JSON.stringify(bytes.toString('utf8', 0, SHOWN_BYTES)) + (bytes.length > SHOWN_BYTES ? '...' : '')
  return `That record has the key ${text(key)} and the value ${text(value)}.`
}

const loopText = (one: Attempts): string =>
  `has received ${placeText(one)} and gone without committing it ${count(one.failures.length, 'time')}`

function findingOf(survey: Survey, one: Attempts): Finding {
  const { groupId, topic, partition, record } = one
  return {
    kind: 'group-stuck',
    severity: 'error',
    summary: `Group ${groupId} keeps coming back to ${placeText(one)}.`,
    evidence: [`Its consumer ${loopText(one)}.`, recordText(one)],
    advice:
      'The consumer fails at this record, or at a later one before it commits: see its log. ' +
      `To skip the record, stop the consumers and run: ${skipCommand(survey, { ...one, offset: record.offset, isFetched: true })}`,
    groupId,
    topic,
    partition,
  }
}

const doubtOfLoop = (one: Attempts): string =>
  `Group ${one.groupId} ${loopText(one)}. ${recordText(one)} ` +
  'Either its consumer fails at this record or a later one, or it is restarted before it commits: see its log.'

const doubtOfEnd = ({ nowMs }: Survey, one: Attempts): string =>
  `The last member of group ${one.groupId} left ${duration(nowMs - one.failures.at(-1)!.atMs)} ago without committing ` +
  `${placeText(one)}, which it had received, and the lag grows. ${recordText(one)} ` +
  'Either the consumer has failed at this record, or it was stopped: see its log.'
