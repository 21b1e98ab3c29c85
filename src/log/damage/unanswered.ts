// Tells `odradek storage accept-loss`, which runs on a stopped node, who may still have the damaged records.
import { type Disk, DiskError } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'

const UNANSWERED_FILE = 'unanswered-replicas'

/** Names the replicas that have not said whether they have the damaged records of the log in `dir`, if there are any. */
export function readUnanswered(disk: Disk, dir: string): string | undefined {
  const file = fileIn(dir, UNANSWERED_FILE)
  try {
    if (!disk.exists(file)) return undefined
    const ids = disk.readFile(file).toString()
    if (/^\d+(, \d+)*$/.test(ids)) return `broker ${ids}`
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
  }
  return 'another replica'
}

export function noteUnanswered(disk: Disk, dir: string, brokerIds: readonly number[]): void {
  const [file, ids] = [fileIn(dir, UNANSWERED_FILE), brokerIds.join(', ')]
  if (readUnanswered(disk, dir) === (ids === '' ? undefined : `broker ${ids}`)) return
  if (ids === '') disk.remove(file)
  else disk.replaceFile(file, ids, { sync: true })
}
