import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { type Disk, DiskError } from '../../base/disk.ts'
import { type LogScrubOptions, scrubLog } from '../../log/operations/scrub/log-scrub.ts'
import { reread } from '../../log/operations/scrub/reread.ts'
import type { MetadataDamage } from '../../quorum/damage/metadata-damage.ts'
import type { MetadataQuorum } from '../../quorum/metadata-quorum.ts'

const RETRY_MS = 100
const RETRIES = 100

/** Scrubs the metadata log and its snapshots. The quorum replaces whatever is damaged by a new snapshot (ADR 24). */
export async function scrubMetadata(
  quorum: MetadataQuorum,
  disk: Disk,
  { pace, onFlaw }: Pick<LogScrubOptions, 'pace' | 'onFlaw'>,
): Promise<void> {
  const { log, snapshots } = quorum
  const replace = async (damage: MetadataDamage): Promise<boolean> => {
    for (let retries = 0; retries < RETRIES; retries++) {
      if (await quorum.replaceIfCommitted(damage)) return true
      await pace.pause(RETRY_MS)
    }
    return false
  }
  const mend: LogScrubOptions['mend'] = async ({ baseOffset: start }, { file, reason }) => {
    if (!(await replace({ file, reason, start })))
      throw new ProtocolError(ErrorCode.OPERATION_NOT_ATTEMPTED, 'its records are not committed yet')
  }
  await scrubLog(log, 0, { pace, mend, onFlaw, onProgress() {} })
  for (const { file, reason, start, end } of log.damage.ranges)
    onFlaw({ file, reason, isRepaired: !log.damage.at(end - 1) || (await replace({ file, reason, start, end })) })
  for (const id of snapshots.ids) {
    const file = snapshots.pathOf(id)
    try {
      // A power failure during the first start can leave the snapshot at offset 0 empty.
      if (id.offset === 0 && snapshots.sizeOf(id) === 0) continue
      await pace.advance(snapshots.sizeOf(id) ?? 0)
      await reread(disk, file)
      pace.ensureRunning()
      const damage = snapshots.has(id) ? snapshots.damageOf(id) : undefined
      if (damage !== undefined) onFlaw({ file, reason: damage.reason, isRepaired: await replace(damage) })
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      onFlaw({ file, reason: error.message })
    }
  }
}
