import { Codec, codecName } from '../../../../protocol/compression/codec.ts'
import { RECENT_MS } from '../../../../protocol/observations.ts'
import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { fetchPartitions } from '../../client/fetch.ts'
import { ISOLATION } from '../../client/offsets.ts'
import { leaderOf, partitionKey } from '../../client/topic-partitions.ts'
import type { Departure, Uncommitted } from '../consumer-history.ts'
import type { Finding } from '../finding.ts'
import type { GroupOffset } from '../groups.ts'
import { adviceOnDropouts, handlerLimitOf, libraryOf } from '../setting-for.ts'
import { MAX_READ, RESTART_MS, readerOf, skipAdvice } from '../stalls.ts'
import type { Span, Survey } from '../survey.ts'
import { clientSubject, contentsText, count, duration, listed } from '../words.ts'
import { repeatedFetches } from './repeated-fetches.ts'

/** A consumer that has failed at a record this often, and is back at it, is in a crash loop. */
const FAILURES = 2
const NOT_IN_KAFKAJS: readonly number[] = [Codec.SNAPPY, Codec.LZ4, Codec.ZSTD]
/** What kafkajs fetches of a partition by default. */
const FETCH_BYTES = 1 << 20

/** A member has gone, and had received the offsets up to `end`. `followsShort` is `isShort` of the one before it. */
type Failure = Departure & Uncommitted & { readonly followsShort: boolean }

/** Where a group would begin: at its commit, or else where its last member with uncommitted records had begun. */
interface Suspect extends GroupOffset {
  readonly span: Span
  readonly isCommitted: boolean
  /** The number of other partitions in which the group has a commit. */
  readonly others: number
}

/** The first record that a group has not committed, and what its consumers have done with it. */
interface Attempts extends Suspect {
  readonly record: DecodedRecord
  readonly failures: readonly Failure[]
  /** Whether no connection of the group has asked for a later record. Most libraries do so before they handle this one. */
  readonly hasStopped: boolean
  /** The codecs in the received batches that the client's library may lack. */
  readonly codecs: readonly string[]
}

export interface FailingConsumers {
  readonly findings: Finding[]
  /** The groups whose requests are also those of a healthy application that is stopped or restarted. */
  readonly undecided: readonly Finding[]
}

/** Judges consumers by repeats, without waiting for minutes to pass, if odradek.findings.repeats.enable asks for that. */
export async function failingConsumers(survey: Survey): Promise<FailingConsumers> {
  if (!survey.judgesRepeats) return { findings: [], undecided: [] }
  const findings = await repeatedFetches(survey)
  const undecided: Finding[] = []
  const all = await attemptsOf(survey)
  all.sort((one, other) => other.codecs.length - one.codecs.length)
  for (const ofGroup of Map.groupBy(all, ({ groupId }) => groupId).values()) {
    const short = ofGroup.find(commitsTooFew)
    const loops = ofGroup.filter((one) => isLoop(survey, one) && isRunning(survey, one))
    const slow = loops.find((one) => isSlow(survey, one))
    const certain = loops.find((one) => isCertain(survey, one))
    const dead = ofGroup.find((one) => isDead(survey, one))
    if (short) findings.push(findingOfCommits(short))
    else if (slow) findings.push(findingOfSlowness(survey, slow))
    else if (certain) findings.push(findingOfLoop(survey, certain))
    else if (loops[0]) undecided.push(doubtOfLoop(survey, loops[0]))
    else if (dead) undecided.push(doubtOfEnd(survey, dead))
  }
  return { findings, undecided }
}

/** One such commit is also that of a consumer which fails at the last record. That one commits nothing when it returns. */
function commitsTooFew({ isCommitted, failures }: Attempts): boolean {
  return isCommitted && failures.at(-1)!.isShort && failures.at(-1)!.followsShort
}

/** Returns the failures of the members that have joined since the group last moved a commit, in any partition. */
function futileOf({ consumers }: Survey, { groupId, failures }: Attempts): Failure[] {
  const { lastMove = 0 } = consumers.groups.get(groupId)!
  return failures.filter(({ firstMove }) => firstMove >= lastMove)
}

function isLoop(survey: Survey, one: Attempts): boolean {
  const { failures, record } = one
  if (failures.length > FAILURES) return true
  if (futileOf(survey, one).length < FAILURES) return false
  return survey.consumers
    .readingsOf(one)
    .some(({ began, firstReceivedMs = 0 }) => began.offset <= record.offset && firstReceivedMs > failures.at(-1)!.atMs)
}

/** Returns whether one of the last members has tried to commit after it had gone. */
const isSlow = ({ consumers }: Survey, { groupId, failures }: Attempts): boolean =>
  (consumers.groups.get(groupId)!.lateCommit?.lastMs ?? 0) >= failures.at(-FAILURES)!.atMs

/** A group without a commit may need none, so it must also have stopped at the record. */
const isCertain = (survey: Survey, one: Attempts): boolean =>
  (one.isCommitted || one.hasStopped) && (isAtStandstill(survey, one) || isOvertaken(survey, one))

const exitsAmong = ({ consumers }: Survey, failures: readonly Failure[]): number =>
  failures.filter((gone) => gone.how === 'left' && consumers.hasEnded(gone)).length

const isAtStandstill = (survey: Survey, one: Attempts): boolean => exitsAmong(survey, futileOf(survey, one)) >= FAILURES

/** A healthy consumer may finish one other partition in each run. After more runs than that, newer records have passed this one. */
function isOvertaken(survey: Survey, { failures, others }: Attempts): boolean {
  const withoutBacklog = failures.filter(({ wasBusy }) => !wasBusy)
  return exitsAmong(survey, withoutBacklog) > Math.max(FAILURES, others)
}

const isRunning = ({ groups, nowMs }: Survey, { groupId, failures }: Attempts): boolean =>
  groups.get(groupId)?.members.length !== 0 || nowMs - failures.at(-1)!.atMs <= RESTART_MS

/** Returns whether the last member has gone with the record, and more records have come since, or it lacks a codec. */
function isDead(survey: Survey, one: Attempts): boolean {
  const { groupId, failures, isCommitted, hasStopped, codecs } = one
  const last = failures.at(-1)!
  const hasEnded = last.memberId === survey.consumers.groups.get(groupId)!.departures.at(-1)!.memberId
  const isEmpty = survey.groups.get(groupId)?.members.length === 0
  // kafkajs asks for more only when it has handled what it got.
  const hasHandled = !isCommitted && !hasStopped && libraryOf(survey, last.clientId) === 'kafkajs'
  return isEmpty && hasEnded && !hasHandled && (isLagGrowing(survey, one) || codecs.length > 0)
}

/** A backlog that is larger than a fetch also ends beyond what the member had received. */
const isLagGrowing = ({ consumers }: Survey, { span, failures }: Attempts): boolean =>
  span.stable > failures.at(-1)!.end && consumers.isWrittenSince(span, failures.at(-1)!.atMs)

async function attemptsOf(survey: Survey): Promise<Attempts[]> {
  const all: Attempts[] = []
  for (const place of survey.firstOf(await suspectsOf(survey), MAX_READ, 'uncommitted record')) {
    const [record] = await survey.firstRecords(place.span, place.offset, place.span.stable)
    const failures = record ? failuresAt(survey, place, record.offset) : []
    const last = failures.at(-1)
    if (record === undefined || last === undefined) continue
    const askedFor = readerOf(survey, place)?.offset
    const hasStopped = askedFor !== undefined && askedFor <= record.offset
    const mayLackCodec = hasStopped && libraryOf(survey, last.clientId) === 'kafkajs'
    const codecs = mayLackCodec ? await unreadCodecs(survey, place, last.end) : []
    all.push({ ...place, record, failures, hasStopped, codecs })
  }
  return all
}

/** A broker can hold far more commits than departures, so other groups are left out before anything is copied. */
async function suspectsOf(survey: Survey): Promise<Suspect[]> {
  const { consumers, groups, spans, nowMs } = survey
  const places = new Map<string, GroupOffset>()
  const keyOf = (one: Omit<GroupOffset, 'offset'>) => `${partitionKey(one)} ${one.groupId}`
  for (const [groupId, { departures }] of consumers.groups) {
    const recent = departures.filter(({ atMs }) => groups.has(groupId) && nowMs - atMs <= RECENT_MS)
    for (const { topic, partition, start } of recent.flatMap(({ uncommitted }) => [...uncommitted.values()]))
      places.set(keyOf({ groupId, topic, partition }), { groupId, topic, partition, offset: start })
  }
  if (places.size === 0) return []
  const groupIds = new Set(Array.from(places.values(), ({ groupId }) => groupId))
  const all = (await survey.offsets()).filter((one) => one.offset >= 0 && groupIds.has(one.groupId))
  const commits = new Map(all.map((one) => [keyOf(one), one]))
  const byGroup = Map.groupBy(all, ({ groupId }) => groupId)
  return [...places].flatMap(([key, beginning]) => {
    const place = commits.get(key) ?? beginning
    const span = spans.get(partitionKey(place))
    const isSuspect = span !== undefined && failuresAt(survey, place, place.offset).length > 0
    const isCommitted = commits.has(key)
    const others = (byGroup.get(place.groupId)?.length ?? 0) - Number(isCommitted)
    return isSuspect ? { ...place, span, isCommitted, others } : []
  })
}

/**
 * Returns the departures of members that had received an offset, oldest first. Clients fetch far ahead of their
 * handlers, so those at an earlier commit do not count, nor those before a member that has worked on a backlog.
 */
function failuresAt({ consumers }: Survey, place: GroupOffset, offset: number): Failure[] {
  const { departures } = consumers.groups.get(place.groupId)!
  const lastBusy = departures.findLastIndex(({ wasBusy }) => wasBusy)
  const all = departures.flatMap((departure, at) => {
    const range = departure.uncommitted.get(partitionKey(place))
    return range ? { ...departure, ...range, counts: at >= lastBusy } : []
  })
  return all
    .map((one, at) => ({ ...one, followsShort: all[at - 1]?.isShort === true }))
    .filter(({ counts, start, end }) => counts && place.offset <= start && start <= offset && offset < end)
}

/** kafkajs decodes a whole response before it hands out a record. A commit within a batch shows that it can. */
async function unreadCodecs({ client }: Survey, { span, offset }: Suspect, end: number): Promise<string[]> {
  const options = { isolationLevel: ISOLATION.READ_COMMITTED, maxBytes: FETCH_BYTES }
  const { partitions } = await fetchPartitions(await leaderOf(client, span), [{ ...span, offset }], options)
  const batches = partitions.flatMap((one) => one.batches.map(({ batch }) => batch))
  const known = batches.find(({ baseOffset }) => baseOffset < offset)?.codec
  const unread = batches.filter(({ baseOffset, codec }) => baseOffset < end && codec !== known)
  return [...new Set(unread.flatMap(({ codec }) => (NOT_IN_KAFKAJS.includes(codec) ? codecName(codec) : [])))]
}

const placeText = (one: Attempts): string => `offset ${one.record.offset} of ${partitionKey(one)}`

function quoteOf({ client }: Survey, one: Attempts): NonNullable<Finding['quote']> {
  const { record, codecs } = one
  const codec = ` It came in a response with ${listed(codecs)} compression, which kafkajs reads only with a codec in CompressionCodecs.`
  const remark = codecs.length > 0 ? codec : ''
  return {
    line: `"${client.commands.showRecord(one, record.offset)}" shows that record.${remark}`,
    withContents: `That record has ${contentsText(record)}.${remark}`,
  }
}

const loopText = (one: Attempts): string =>
  `has received ${placeText(one)} and gone without committing it ${count(one.failures.length, 'time')}`

function findingOfLoop(survey: Survey, one: Attempts): Finding {
  const { groupId, topic, partition, record, isCommitted } = one
  const standsStill = isAtStandstill(survey, one)
  const quote = quoteOf(survey, one)
  return {
    kind: 'group-stuck',
    key: [groupId, topic, partition, record.offset],
    severity: 'error',
    summary: `Group ${groupId} keeps coming back to ${placeText(one)}.`,
    evidence: [`Its consumer ${loopText(one)}.`, quote.line],
    quote,
    advice: `The consumer fails at or near this offset${standsStill ? '' : ', or it has paused the partition'}: see its log.`,
    command: standsStill
      ? skipAdvice(survey, { ...one, offset: record.offset })
      : `"${survey.client.commands.showRecord(one, record.offset)}" shows the record.`,
    groupId,
    topic,
    partition,
    offset: isCommitted ? one.offset : record.offset,
  }
}

function findingOfSlowness(survey: Survey, one: Attempts): Finding {
  const { groupId } = one
  const { clientId, error } = survey.consumers.groups.get(groupId)!.lateCommit!
  return {
    kind: 'group-rebalancing',
    severity: 'error',
    summary: `Group ${groupId} keeps rebalancing, and so does not get past ${placeText(one)}.`,
    evidence: [
      `Its consumer ${loopText(one)}.`,
      `${clientSubject(clientId)} committed when it was no longer a member, and got ${error}. So its handler had finished.`,
    ],
    advice: adviceOnDropouts(
      survey,
      groupId,
      (limit) => `The work on one batch takes longer than ${limit}. Raise that limit, or take fewer records at a time.`,
    ),
    groupId,
  }
}

function findingOfCommits(one: Attempts): Finding {
  const { groupId, topic, partition, offset } = one
  return {
    kind: 'group-stuck',
    key: [groupId, 'one too few'],
    severity: 'warning',
    summary: `Group ${groupId} commits the offset of its last record in ${partitionKey(one)}, and so gets that record again at each start.`,
    evidence: [`Its last two members each committed the last offset that they had received, the latest one ${offset}.`],
    advice: 'Commit the offset plus 1: a commit is the offset of the next record to read.',
    groupId,
    topic,
    partition,
    offset,
  }
}

function doubtAt(survey: Survey, one: Attempts, summary: string, advice: string): Finding {
  const { groupId, topic, partition, record } = one
  const quote = quoteOf(survey, one)
  const key = [groupId, topic, partition, record.offset]
  return { kind: 'group-stuck', key, severity: 'warning', summary, evidence: [quote.line], quote, advice, groupId }
}

function doubtOfLoop(survey: Survey, one: Attempts): Finding {
  const limit = handlerLimitOf(survey, one.groupId)
  return doubtAt(
    survey,
    one,
    `Group ${one.groupId} ${loopText(one)}.`,
    `Either its consumer fails at or near this offset, or it is restarted before it commits${limit ? `, or it exceeds ${limit}` : ''}: see its log.`,
  )
}

function doubtOfEnd(survey: Survey, one: Attempts): Finding {
  const { atMs, how, isShort } = one.failures.at(-1)!
  return doubtAt(
    survey,
    one,
    `The last member of group ${one.groupId} ${how === 'expelled' ? 'was removed' : 'left'} ${duration(survey.nowMs - atMs)} ago ` +
      `without committing ${placeText(one)}, which it had received${isLagGrowing(survey, one) ? ', and the lag grows' : ''}.`,
    'Either the consumer has failed at or near this offset, or it was stopped: see its log.' +
      (isShort ? ' If it has handled the record, it must commit the offset plus 1.' : ''),
  )
}
