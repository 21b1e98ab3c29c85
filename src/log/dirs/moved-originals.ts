// After a move to another broker or log directory, the original of a log is renamed for deletion. Its copy may be damaged,
// so its records are set aside. The id in its name says so to a later start: zeros, the end offset, and random digits.
import { fileIn } from '../../base/file-in.ts'
import { LOG_SUFFIX, offsetOfFile } from '../file-names.ts'
import { type DiskWork, listFiles } from '../files/disk-work.ts'
import type { LogEnvironment } from '../shared/environment.ts'

const ORIGINAL = /\.0{10}([0-9a-f]{14})[0-9a-f]{8}-delete$/

export const idOfOriginal = ({ random }: LogEnvironment, endOffset: number): string =>
  endOffset.toString(16).padStart(24, '0') + random.bytes(4).toString('hex')

export const isOriginal = (dir: string): boolean => ORIGINAL.test(dir)

/** Does nothing for the directory of a deleted log. Segments that end at or below `logStartOffset` are removed. */
export function* setAsideIfOriginal(
  { disk, setAside }: LogEnvironment,
  dir: string,
  hasTopic: () => boolean,
  logStartOffset = 0,
): DiskWork {
  const end = Number.parseInt(ORIGINAL.exec(dir)?.[1] ?? '0', 16)
  if (end === 0 || !hasTopic() || !disk.exists(dir)) return
  const files = (yield* listFiles(disk, dir))
    .filter((name) => name.endsWith(LOG_SUFFIX))
    .map((name) => ({ file: fileIn(dir, name), baseOffset: offsetOfFile(name) ?? end }))
    .filter(({ baseOffset }) => baseOffset < end)
    .sort((one, other) => other.baseOffset - one.baseOffset)
  const kept = files.filter((_, at) => (files[at - 1]?.baseOffset ?? end) > logStartOffset)
  for (const { file } of files.slice(kept.length)) {
    disk.remove(file)
    yield
  }
  if (kept.length === 0 || !hasTopic()) return
  const start = Math.max(logStartOffset, kept.at(-1)!.baseOffset)
  yield* setAside.keepInSteps(dir, { start, end, reason: 'reassigned' }, kept)
}
