// Compares the committed records of a replica with those of the other replicas, in a round of the scrubber (ADR 31).

import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { countWhile } from '../../base/count-while.ts'
import { DiskError } from '../../base/disk.ts'
import { takeMark } from '../../log/changes.ts'
import type { Log } from '../../log/log.ts'
import {
  digestOf,
  eachFingerprint,
  type Fingerprint,
  fingerprintOf,
  type StoredFingerprint,
} from '../../log/operations/scrub/digest.ts'
import type { ScrubPace } from '../../log/operations/scrub/pace.ts'
import type { Stretch } from '../../log/segment/scan-segment.ts'
import type { Segment } from '../../log/segment/segment.ts'
import { addDisowned } from '../../log/segment/segment-damage.ts'
import { NO_LEADER } from '../../metadata/image.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from './peer-reader.ts'

/** One digest covers about this much of a segment. */
const RANGE_BYTES = 4 * 1024 * 1024
const MAX_DIFFERENCES = 100
/**
 * The pauses before a segment is tried again, for all segments of a log together. The rounds of the other nodes cause
 * repairs and hand-overs just now, and the next round may be a week away.
 */
const RETRY_PAUSES_MS = [100, 200, 400, 800]
const COMPACTED = 'compacted ranges'
const UNSETTLED = 'ranges that were damaged or changing'
const OTHER_PROGRAM = 'runs Apache Kafka or an earlier release'
const NOT_IN_SYNC = 'replicas outside the ISR'

/**
 * Has the batches repaired that a majority contradicts, and notes in `log.damage` what stays open. Returns false if a
 * later attempt may compare more.
 */
export async function compareReplicas(partition: Partition, peers: PeerReader, pace: ScrubPace): Promise<boolean> {
  const { log } = partition
  const comparison = new ReplicaComparison(partition, peers)
  if (partition.replicas.length > 1) await comparison.run(pace)
  const { differences, omissions } = comparison
  log.damage.comparison =
    differences.length + omissions.size > 0 ? { differences, omissions: [...omissions] } : undefined
  return [...omissions].every((reason) => reason === COMPACTED || reason.endsWith(OTHER_PROGRAM))
}

class ReplicaComparison {
  differences: { start: number; end: number; others: number[] }[] = []
  readonly omissions = new Set<string>()
  readonly #partition: Partition
  readonly #log: Log
  readonly #peers: PeerReader
  readonly #asked = new Set<number>()
  #examined: Segment | undefined
  #isSettled = true

  constructor(partition: Partition, peers: PeerReader) {
    this.#partition = partition
    this.#log = partition.log
    this.#peers = peers
  }

  async run(pace: ScrubPace): Promise<void> {
    const log = this.#log
    const start = Math.max(log.localLogStartOffset, log.compactedTo ?? 0)
    if (start > log.localLogStartOffset) this.omissions.add(COMPACTED)
    if (start >= log.logEndOffset) return
    const pauses = [...RETRY_PAUSES_MS]
    if (!(await this.#awaitIsr(pace, pauses))) return
    // A follower learns later than its leader that records are committed.
    const end = this.#partition.isLeader ? log.highWatermark : log.logEndOffset
    if (start < end) this.#choosePeers()
    for (let from = start; from < end && !log.isClosed;) {
      if (!(await waitFor(() => !log.isClosed && log.highWatermark > from, pace, pauses))) break
      const { segments } = log
      const next = countWhile(segments.length, (index) => segments[index]!.baseOffset <= from)
      const to = Math.min(end, log.highWatermark, segments[next]?.baseOffset ?? end)
      const known = this.differences.map((one) => ({ ...one }))
      const isSettled = next === 0 || (await this.#trySegment(segments[next - 1]!, { start: from, end: to }, pace))
      if (isSettled || pauses.length === 0) {
        if (!isSettled) this.omissions.add(UNSETTLED)
        from = to
      } else {
        this.differences = known
        await pace.pause(pauses.shift()!)
      }
    }
    if (!this.#partition.isInSync) this.omissions.add(NOT_IN_SYNC)
  }

  /** A replica may be the last to learn that it has joined the ISR. Returns false if it stays outside. */
  async #awaitIsr(pace: ScrubPace, pauses: number[]): Promise<boolean> {
    const partition = this.#partition
    await waitFor(() => partition.isInSync || partition.leader === NO_LEADER, pace, pauses)
    if (!partition.isInSync) this.omissions.add(NOT_IN_SYNC)
    return partition.isInSync
  }

  #choosePeers(): void {
    for (const id of this.#peers.of(this.#partition)) this.#asked.add(id)
    for (const id of this.#peers.othersOf(this.#partition))
      if (!this.#asked.has(id)) this.omissions.add(`broker ${id} is absent`)
  }

  /** Returns false if damage, a repair, or a change of the leader or the ISR was in the way. */
  async #trySegment(segment: Segment, range: Offsets, pace: ScrubPace): Promise<boolean> {
    if (!this.#partition.isInSync) return false
    this.#isSettled = true
    try {
      await this.#compareSegment(segment, range, pace)
    } catch (error) {
      if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
      return false
    }
    return this.#isSettled
  }

  async #compareSegment(segment: Segment, { start, end }: Offsets, pace: ScrubPace): Promise<void> {
    const { leaderEpoch } = this.#partition
    const mark = takeMark()
    const odd: Stretch[] = []
    for (let from = start, position = RANGE_BYTES; from < end; position += RANGE_BYTES) {
      await pace.advance(0)
      const to = Math.min(end, (segment.offsetIndex.firstAtPosition(position)?.offset ?? end) + 1)
      if (to <= from) continue
      const range = { start: from, end: to }
      const { voters, isEqual } = await this.#compareDigests(range)
      if (!isEqual) await this.#compareBatches(segment, range, voters, odd)
      from = to
    }
    const isCurrent = this.#partition.leaderEpoch === leaderEpoch && !this.#partition.log.wasCutSince(mark)
    if (odd.length > 0 && isCurrent) this.#log.repair.disown(segment, odd)
    else if (odd.length > 0) this.#isSettled = false
  }

  /** Returns the replicas that have answered, each with the offset up to which it vouches for its records. */
  async #compareDigests(range: Offsets): Promise<{ voters: Map<number, number>; isEqual: boolean }> {
    const voters = new Map<number, number>()
    const whole = await digestOf(this.#log, range)
    let isEqual = true
    for (const id of this.#asked) {
      const theirs = await this.#peers.digest(id, this.#partition, range)
      if (typeof theirs !== 'object') this.#omit(id, theirs)
      else if (theirs.end < whole.end) this.#isSettled = false
      if (typeof theirs !== 'object' || theirs.start >= theirs.end) continue
      const own = theirs.start === whole.start && theirs.end === whole.end ? whole : await digestOf(this.#log, theirs)
      voters.set(id, theirs.end)
      if (own.sum === theirs.sum) continue
      if (own.isCompacted || theirs.isCompacted) this.omissions.add(COMPACTED)
      else isEqual = false
    }
    return { voters, isEqual }
  }

  #omit(id: number, code: number | undefined): void {
    if (code === undefined) this.omissions.add(`broker ${id} is absent`)
    else if (code === ErrorCode.UNSUPPORTED_VERSION) this.omissions.add(`broker ${id} ${OTHER_PROGRAM}`)
    else if (code === ErrorCode.NOT_LEADER_OR_FOLLOWER && !this.#partition.isr.includes(id))
      this.omissions.add(`broker ${id} is not in sync`)
    else {
      this.#isSettled = false
      return
    }
    this.#asked.delete(id)
  }

  /** Digests come from headers that may be damaged, so only verified batches decide. Adds the outvoted ones to `odd`. */
  async #compareBatches(
    segment: Segment,
    range: Offsets,
    voters: ReadonlyMap<number, number>,
    odd: Stretch[],
  ): Promise<void> {
    const log = this.#log
    if (this.#examined !== segment) await log.repair.examine(segment)
    this.#examined = segment
    const own: StoredFingerprint[] = []
    const copies: Copy[] = []
    for (const [id, end] of voters) copies.push(await this.#copyOf(id, { start: range.start, end }))
    await log.repair.readIntact(range, (one) => eachFingerprint(log, one, range, (print) => own.push(print)))
    for (const print of segment.isRemoved ? [] : own) {
      const { isOutvoted, others } = verdictOn(print, copies, this.#partition.replicas.length)
      const { from, to, start, end, kind } = print
      if (isOutvoted) addDisowned(odd, { from, to, start, end, disowned: kind === 'filler' ? kind : 'records' })
      else if (others.length > 0) this.#noteDifference(print, others)
    }
  }

  async #copyOf(id: number, { start, end }: Offsets): Promise<Copy> {
    const prints: Fingerprint[] = []
    for (let offset = start; offset < end;) {
      const { batches = [], resumesAt = -1 } = (await this.#peers.read(id, this.#partition, offset)) ?? {}
      for (const batch of batches) if (batch.baseOffset < end) prints.push(fingerprintOf(batch, this.#log))
      const next = batches.at(-1)?.nextOffset ?? resumesAt
      if (batches.length === 0) this.#isSettled = false
      offset = next > offset ? next : end
    }
    return { id, prints }
  }

  #noteDifference({ start, end }: Offsets, others: number[]): void {
    const last = this.differences.at(-1)
    if (last?.end === start) last.end = end
    else if (this.differences.length < MAX_DIFFERENCES) this.differences.push({ start, end, others })
  }
}

/** Uses up `pauses` until the condition holds, and returns whether it does. */
async function waitFor(holds: () => boolean, pace: ScrubPace, pauses: number[]): Promise<boolean> {
  while (!holds() && pauses.length > 0) await pace.pause(pauses.shift()!)
  return holds()
}

interface Copy {
  readonly id: number
  readonly prints: readonly Fingerprint[]
}

/** Any records outvote a filler, and a majority of all replicas other records. `others` differ without a majority. */
function verdictOn(
  own: Fingerprint,
  copies: readonly Copy[],
  replicaCount: number,
): { isOutvoted: boolean; others: number[] } {
  const votes = copies.flatMap(({ id, prints }) => {
    let at = countWhile(prints.length, (index) => prints[index]!.end <= own.start)
    while (at < prints.length && prints[at]!.kind !== 'records' && prints[at]!.start < own.end) at++
    const print = prints[at]
    return print?.kind === 'records' && print.start < own.end ? { id, print } : []
  })
  if (own.kind !== 'records') return { isOutvoted: own.kind === 'filler' && votes.length > 0, others: [] }
  const countOf = (one: Fingerprint) => votes.filter(({ print }) => isSame(print, one)).length
  if (2 * (1 + countOf(own)) > replicaCount) return { isOutvoted: false, others: [] }
  const against = votes.filter(({ print }) => !isSame(print, own))
  return {
    isOutvoted: against.some(({ print }) => 2 * countOf(print) > replicaCount),
    others: against.map(({ id }) => id),
  }
}

const isSame = (one: Fingerprint, other: Fingerprint): boolean => one.start === other.start && one.crc === other.crc
