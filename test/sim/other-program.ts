import { basename, dirname } from 'node:path/posix'
import { decodeOffsetCheckpoint, encodeOffsetCheckpoint } from '../../protocol/checkpoint/offset-checkpoint.ts'
import type { MemoryDisk } from '../../src/testing/memory-disk.ts'

/** The files that Apache Kafka keeps up to date. A new kind of side file is thereby outdated without being named here. */
const KAFKA_FILE =
  /^(\d{20}[.-].*|leader-epoch-checkpoint|partition\.metadata|quorum-state|meta\.properties|bootstrap\.checkpoint|\.kafka_cleanshutdown|\.lock|.*-offset-checkpoint)$/

/**
 * Makes it look as if Apache Kafka or an earlier release had turned the disk `before` into `disk`. Those leave our side
 * files as they find them, and write offset checkpoints without a checksum.
 */
export function passForOtherProgram(disk: MemoryDisk, before: MemoryDisk): void {
  const isOurs = (path: string): boolean => !KAFKA_FILE.test(basename(path))
  for (const path of disk.paths()) {
    if (isOurs(path)) disk.lose(path)
    else if (path.endsWith('-offset-checkpoint') && !isSame(path, disk, before)) dropOurEntries(disk, path)
  }
  for (const path of before.paths().filter(isOurs)) {
    const dir = dirname(path)
    const isSameDir = ['partition.metadata', 'meta.properties'].some((id) => isSame(`${dir}/${id}`, disk, before))
    if (isSameDir) disk.replaceFile(path, before.peek(path), { sync: true })
  }
}

const isSame = (path: string, one: MemoryDisk, other: MemoryDisk): boolean =>
  one.exists(path) && other.exists(path) && one.peek(path).equals(other.peek(path))

function dropOurEntries(disk: MemoryDisk, path: string): void {
  const entries = decodeOffsetCheckpoint(disk.peek(path).toString()).filter(({ topic }) => !topic.includes(':'))
  disk.tamper(path, Buffer.from(encodeOffsetCheckpoint(entries)))
}
