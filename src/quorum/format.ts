import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import type { Disk } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import { isReservedDirectory } from '../metadata/directory-id.ts'
import type { Voter, VoterSet } from '../raft/types.ts'
import { KRAFT_VERSIONS } from '../raft/voters.ts'
import { decodeBatches } from './batches.ts'
import { isDamage } from './damage/metadata-damage.ts'
import { metadataLogDir } from './metadata-log.ts'
import { DamagedFileError } from './quorum-error.ts'
import { encodeSnapshot, recordsOf, snapshotName } from './snapshot.ts'

/**
 * The epoch of the snapshot files that `kafka-storage format` writes, such as bootstrap.checkpoint. These files are
 * never sent to other nodes.
 */

const FORMAT_EPOCH = 0
export const bootstrapFile = (dir: string): string => fileIn(dir, 'bootstrap.checkpoint')

const formatCheckpoint = (dir: string): string =>
  fileIn(metadataLogDir(dir), snapshotName({ offset: 0, epoch: FORMAT_EPOCH }))

export interface FormatStamp {
  readonly nowMs: number
  /**
   * Whether to sync the file to disk before returning. The default is false, in which case the caller syncs it later.
   */
  readonly sync?: boolean
}

/** Writes bootstrap.checkpoint into a log directory and returns its path. */
export function formatBootstrap(
  disk: Disk,
  dir: string,
  records: readonly MetadataRecord[],
  { nowMs, sync = false }: FormatStamp,
): string {
  const content = { lastTimestamp: 0, nowMs, epoch: FORMAT_EPOCH, records, voters: undefined }
  disk.replaceFile(bootstrapFile(dir), encodeSnapshot(content), { sync })
  return bootstrapFile(dir)
}

/**
 * Writes the initial voters into the snapshot with offset 0 and epoch 0, in the metadata directory `dir`. Returns the
 * path of the snapshot file.
 *
 * @param records the metadata records to carry over if the new snapshot replaces an existing one
 */
export function formatVoters(
  disk: Disk,
  dir: string,
  voters: VoterSet,
  { nowMs, sync = false }: FormatStamp,
  records: readonly MetadataRecord[] = [],
): string {
  const file = formatCheckpoint(dir)
  disk.makeDir(metadataLogDir(dir))
  const content = { lastTimestamp: nowMs, nowMs, epoch: FORMAT_EPOCH, records, voters }
  disk.replaceFile(file, encodeSnapshot(content), { sync })
  return file
}

/**
 * Returns the records with which the first controller of a cluster begins the metadata log. Up to Kafka 4.3,
 * kafka-storage writes them into bootstrap.checkpoint. Later releases write them into the snapshot with offset 0 and
 * epoch 0 (KIP-1170). The result is empty if neither file has records, for example after a crash during formatting.
 *
 * @throws DecodeError if a record cannot be decoded
 * @throws QuorumError if a file is damaged
 */
export function readBootstrap(disk: Disk, dir: string, { skipDamaged = false } = {}): MetadataRecord[] {
  for (const file of [bootstrapFile(dir), formatCheckpoint(dir)]) {
    if (!disk.exists(file)) continue
    try {
      const records = recordsOf(decodeBatches(disk.readFile(file)))
      if (records.length > 0) return records
    } catch (cause) {
      if (!isDamage(cause)) throw cause
      if (skipDamaged) continue
      const remedy = 'remove it if this controller joins an existing cluster, or else format the directory again'
      throw new DamagedFileError(file, `(${cause.message}): ${remedy}`, cause)
    }
  }
  return []
}

/**
 * Parses the value of --initial-controllers (`-I`), a comma-separated list of `id@host:port:directoryId`.
 *
 * @returns the voters, or an error message if the text is invalid
 */
export function parseInitialControllers(text: string, listenerName: string): VoterSet | string {
  const voters: Voter[] = []
  for (const item of text.split(',')) {
    const [, id, bracketed, plain, port, directoryId] =
      /^(\d+)@(?:\[([^\]]+)\]|([^:]+)):(\d+):([A-Za-z0-9_-]{22})$/.exec(item.trim()) ?? []
    if (id === undefined) return `expected id@host:port:directoryId, not ${item}`
    if (isReservedDirectory(directoryId!))
      return `directory id ${directoryId} of controller ${id} is reserved; odradek storage random-uuid makes one`
    if (voters.some((voter) => voter.id === Number(id))) return `controller ${id} is named twice`
    voters.push({
      id: Number(id),
      directoryId: directoryId!,
      endpoints: [{ name: listenerName, host: bracketed ?? plain!, port: Number(port) }],
      kRaftVersionFeature: KRAFT_VERSIONS,
    })
  }
  return voters
}
