// After a move to another broker or log directory, the original of a log is renamed for deletion. Its copy may be damaged,
// so its records are set aside. The id in its name says so to a later start: zeros, the end offset, and random digits.
import { fileIn } from '../../base/file-in.ts'
import type { LogEnvironment } from '../environment.ts'
import { LOG_SUFFIX, offsetOfFile } from '../file-names.ts'

const ORIGINAL = /\.0{10}([0-9a-f]{14})[0-9a-f]{8}-delete$/

export const idOfOriginal = ({ random }: LogEnvironment, endOffset: number): string =>
  endOffset.toString(16).padStart(24, '0') + random.bytes(4).toString('hex')

export const isOriginal = (dir: string): boolean => ORIGINAL.test(dir)

/** Does nothing for the directory of a deleted log. Segments that end at or below `logStartOffset` are removed. */
export function setAsideIfOriginal({ disk, setAside }: LogEnvironment, dir: string, logStartOffset = 0): void {
  const end = Number.parseInt(ORIGINAL.exec(dir)?.[1] ?? '0', 16)
  if (end === 0 || !disk.exists(dir)) return
  const files = disk
    .list(dir)
    .filter(({ name }) => name.endsWith(LOG_SUFFIX))
    .map(({ name }) => ({ file: fileIn(dir, name), baseOffset: offsetOfFile(name) ?? end }))
    .filter(({ baseOffset }) => baseOffset < end)
    .sort((one, other) => other.baseOffset - one.baseOffset)
  const kept = files.filter((_, at) => (files[at - 1]?.baseOffset ?? end) > logStartOffset)
  for (const { file } of files.slice(kept.length)) disk.remove(file)
  if (kept.length === 0) return
  setAside.keep(dir, { start: Math.max(logStartOffset, kept.at(-1)!.baseOffset), end, reason: 'reassigned' }, kept)
}
