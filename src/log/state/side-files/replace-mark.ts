import { isDiskFull } from '../../../base/disk.ts'
import { fileIn } from '../../../base/file-in.ts'
import type { LogHome } from '../../files/side-file.ts'

/** Replaces empty files whose names are notes by `name`, or by none. Returns those that exist then: on a full disk, the old ones. */
export function replaceMark(
  { disk, dir }: LogHome,
  old: readonly string[],
  name: string | undefined,
): readonly string[] {
  try {
    if (name !== undefined && !old.includes(name)) disk.open(fileIn(dir, name), { create: true }).close()
  } catch (error) {
    if (isDiskFull(error)) return old
    throw error
  }
  for (const one of old) if (one !== name) disk.remove(fileIn(dir, one))
  return name === undefined ? [] : [name]
}
