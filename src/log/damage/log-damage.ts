import { dirname } from 'node:path'
import { decodeSegmentGaps, encodeSegmentGaps, type SegmentGap } from '../../../protocol/checkpoint/segment-gaps.ts'
import { DecodeError, ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Comparison, Offsets, RepairedRange } from '../../../protocol/observations.ts'
import { isDiskFull } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { LogEnvironment } from '../environment.ts'
import { DAMAGE_FILE } from '../file-names.ts'
import type { Segment } from '../segment.ts'
import type { Segments } from '../segments.ts'
import { readOrDamage } from './bad-blocks.ts'

/** The offsets [start, end), which this replica cannot read. */
export interface DamagedRange {
  readonly start: number
  readonly end: number
  readonly file: string
  readonly reason: string
  /** True if compaction may have removed these offsets: Apache Kafka and early releases do not list their gaps. */
  readonly mayBeCompacted: boolean
}

const MAX_LAST_REPAIRS = 100

/**
 * The known damage of a log (ADR 23). Damage stays in its segment until a repair replaces the file. A start reads no
 * old segments, so `damage-checkpoint` tells it which ones to scan again.
 */
export class LogDamage {
  /** The number of ranges that were found since the log was opened. */
  found = 0
  repaired = 0
  /** What the last comparison with the other replicas has left open. */
  comparison: Comparison | undefined
  lastRepairs: readonly RepairedRange[] = []
  /** Why the last attempt at a repair has failed. It is undefined until the present damage has had an attempt. */
  obstacle: string | undefined
  /** True while the broker keeps trying to repair the log. */
  hasRepairJob = false
  onFound: (() => void) | undefined
  /** Set while the broker will repair or give up the damage by itself. Resolves when it has tried once more. */
  settle: (() => Promise<void>) | undefined
  /** Gaps below this offset are in the compacted part of a log that has no list of its gaps. */
  unlistedTo = 0
  /** The offsets that were committed and synced before the start, if that has found fewer. */
  former: Offsets | undefined
  /** The committed offsets that this replica lacked when it began to lead. New records get them again. */
  lost: Offsets | undefined
  readonly #environment: LogEnvironment
  readonly #segments: Segments
  #path: string
  #ranges: readonly DamagedRange[] = []
  /** The text of `damage-checkpoint`, or undefined if there is no such file. */
  #saved: string | undefined

  constructor(environment: LogEnvironment, dir: string, segments: Segments) {
    this.#environment = environment
    this.#segments = segments
    this.#path = fileIn(dir, DAMAGE_FILE)
  }

  movedTo(dir: string): void {
    this.#path = fileIn(dir, DAMAGE_FILE)
  }

  /** Returns the ranges that the existing checkpoint file lists. If the file is damaged too, any offset may be. */
  load(): readonly SegmentGap[] {
    this.#saved = ''
    try {
      this.#saved = readOrDamage(this.#environment.disk, this.#path).toString()
      return decodeSegmentGaps(this.#saved)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      return [{ from: 0, to: Number.POSITIVE_INFINITY }]
    }
  }

  /** The damaged ranges in ascending order. */
  get ranges(): readonly DamagedRange[] {
    return this.#ranges
  }

  at(offset: number): DamagedRange | undefined {
    return this.#ranges.find(({ start, end }) => start <= offset && offset < end)
  }

  /** Call it when the replica becomes the leader. Until then it could have fetched what it lacks. */
  noteLeading(logEndOffset: number): void {
    const { start = 0, end = 0 } = this.former ?? {}
    const firstOffset = Math.max(start, logEndOffset)
    this.former = undefined
    if (firstOffset >= end) return
    this.lost = { start: firstOffset, end }
    const fields = { dir: dirname(this.#path), firstOffset, lastOffset: end - 1 }
    this.#environment.logger.error('committed records are lost: this replica leads without them', fields)
  }

  noteRepair(range: RepairedRange): void {
    this.repaired++
    this.lastRepairs = [...this.lastRepairs, range].slice(-MAX_LAST_REPAIRS)
  }

  /** Collects the ranges from the segments, and reports the new ones. Returns whether there are new ones. */
  update(logStartOffset: number): boolean {
    const known = this.#ranges
    this.#ranges = this.#segments.all.flatMap((segment) => this.#rangesOf(segment, logStartOffset))
    const added = this.#ranges.filter((range) => !known.some((old) => old.start <= range.start && range.end <= old.end))
    if (added.length === 0) return false
    for (const range of added) this.#report(range)
    this.save()
    this.onFound?.()
    return true
  }

  #rangesOf({ damage, path: file }: Segment, logStartOffset: number): DamagedRange[] {
    return damage.stretches
      .map(({ from, to, start, end, disowned }) => ({
        start: Math.max(start, logStartOffset),
        end,
        file,
        reason: disowned
          ? 'the other replicas have other records there'
          : from < to
            ? `no valid batch in the bytes ${from} to ${to - 1}`
            : 'a segment is missing or cut short',
        mayBeCompacted: from === to && end <= this.unlistedTo,
      }))
      .filter(({ start, end }) => start < end)
  }

  #report({ start, end, file, reason, mayBeCompacted }: DamagedRange): void {
    const { logger } = this.#environment
    const fields = { file, firstOffset: start, lastOffset: end - 1 }
    if (mayBeCompacted) {
      logger.info('a compacted log has an unlisted gap between two segments; comparing it with other replicas', fields)
      return
    }
    this.found++
    logger.error('records are damaged; readers get CORRUPT_MESSAGE until they are repaired', { ...fields, reason })
  }

  /** Writes the checkpoint file, or removes it if no damage is left. */
  save(): void {
    const { disk } = this.#environment
    const listed = this.#ranges.map(({ start, end }) => ({ from: start, to: end }))
    const text = listed.length === 0 ? undefined : encodeSegmentGaps(listed)
    if (text === this.#saved) return
    try {
      if (text === undefined) disk.remove(this.#path)
      else disk.replaceFile(this.#path, text, { sync: true })
      this.#saved = text
    } catch (error) {
      // Without the file, the first read after a restart finds the damage again.
      if (!isDiskFull(error)) throw error
    }
  }
}

export const unreadable = ({ file, start, end }: DamagedRange): ProtocolError =>
  new ProtocolError(ErrorCode.CORRUPT_MESSAGE, `the offsets ${start} to ${end - 1} in ${file} are damaged`)
