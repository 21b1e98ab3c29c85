import { DAMAGE_FILE, LOG_SUFFIX, offsetOfFile, segmentFile } from '../file-names.ts'
import type { LogOptions } from '../log.ts'
import { runSync } from '../read/disk-reader.ts'
import { Segments } from '../segments.ts'
import { SalvagingFile } from './bad-blocks.ts'
import { type DamagedRange, LogDamage } from './log-damage.ts'
import { scanSegment } from './scan-segment.ts'
import { storedLists } from './stored-lists.ts'

interface StoredDamage extends Pick<DamagedRange, 'start' | 'end' | 'file'> {
  /** True if the node had found this damage before it stopped. */
  readonly isKnown: boolean
}

/** Reads a whole log that is not open, and returns its damaged ranges. It changes no file. */
export function findStoredDamage({
  environment,
  dir,
  logStartOffset = 0,
  compactedTo = 0,
  recoveryPoint = 0,
  highWatermark = 0,
  isWrittenByOthers = false,
}: LogOptions): StoredDamage[] {
  const { disk } = environment
  const names = disk.list(dir).map(({ name }) => name)
  const known = names.includes(DAMAGE_FILE) ? new LogDamage(environment, dir, new Segments()).load() : []
  const { gaps, truncated } = storedLists(disk, dir, names, { compactedTo, isWrittenByOthers })
  const bases = names.sort().flatMap((name) => (name.endsWith(LOG_SUFFIX) ? (offsetOfFile(name) ?? []) : []))
  return bases.flatMap((baseOffset, index) => {
    const file = new SalvagingFile(disk.open(segmentFile(dir, baseOffset, LOG_SUFFIX), { readOnly: true }))
    try {
      const [sizeBytes, endOffset] = [file.size(), bases[index + 1]]
      const scan = runSync(file, scanSegment({ sizeBytes, baseOffset, endOffset, isDense: gaps.areUnknown, truncated }))
      // Invalid bytes at the end of the log are a torn write, unless a checkpoint lies beyond them.
      const logEnd = scan.endPosition < sizeBytes ? Math.max(recoveryPoint, highWatermark) : scan.endOffset
      const last = { start: scan.endOffset, end: endOffset ?? logEnd }
      const isGap = gaps.explains({ from: last.start, to: last.end }, scan.endPosition < sizeBytes)
      return [...scan.stretches, ...(isGap ? [] : [last])].flatMap(({ start: first, end }) => {
        const start = Math.max(first, logStartOffset)
        const isKnown = known.some(({ from, to }) => from <= start && end <= to)
        return start < end ? { start, end, file: file.path, isKnown } : []
      })
    } finally {
      file.close()
    }
  })
}
