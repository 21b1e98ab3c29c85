// Tells `odradek storage accept-loss`, which runs on a stopped node, who may still have the damaged records.
import type { Disk } from '../../base/disk.ts'
import { SIDE_FILES } from '../file-names.ts'
import { SideFile } from '../side-file.ts'

function open(disk: Disk, dir: string) {
  const file = new SideFile({ disk, dir, isClosed: false }, SIDE_FILES.unanswered)
  return { file, ids: file.read(new Set(disk.exists(file.path) ? [SIDE_FILES.unanswered.name] : [])) }
}

/** Names the replicas that have not said whether they have the damaged records of the log in `dir`, if there are any. */
export function readUnanswered(disk: Disk, dir: string): string | undefined {
  const { file, ids } = open(disk, dir)
  if (ids !== undefined) return `broker ${ids.join(', ')}`
  return file.exists ? 'another replica' : undefined
}

/** A full disk keeps the former list, since it must not keep a repair from being tried. */
export function noteUnanswered(disk: Disk, dir: string, brokerIds: readonly number[]): void {
  open(disk, dir).file.saveNow(brokerIds.length > 0 ? brokerIds : undefined)
}
