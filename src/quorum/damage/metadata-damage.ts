import { DecodeError, ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Offset } from '../../base/brand.ts'
import { type Disk, type DiskError, isUnreadable } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { readLimited } from '../../base/read-limited.ts'
import type { SnapshotId } from '../../raft/types.ts'
import { QuorumError } from '../quorum-error.ts'
import { ensureWhole } from '../snapshot.ts'

/** A damaged file, and the offsets [start, end) that cannot be read from it, as far as they are known. */
export interface MetadataDamage {
  readonly file: string
  readonly reason: string
  readonly start?: Offset
  readonly end?: Offset
}

/** Stops a running node that cannot do without a damaged file. */
export class DamagedMetadataError extends QuorumError {
  override name = 'DamagedMetadataError'
  readonly damage: MetadataDamage

  constructor(damage: MetadataDamage) {
    super(`${damageText(damage)}. Start the node again to have it repaired.`)
    this.damage = damage
  }
}

export const damageText = ({ file, reason, start }: MetadataDamage): string =>
  `the metadata log is damaged in ${file}${start === undefined ? '' : ` from offset ${start}`}: ${reason}`

/** Returns whether a read failed because of the file, rather than for lack of permissions or descriptors. */
export const isDamage = (error: unknown): error is ProtocolError | DiskError =>
  isUnreadable(error) || (error instanceof ProtocolError && error.code === ErrorCode.CORRUPT_MESSAGE)

/** Returns the content of a file, or undefined if it is missing or the disk cannot read it. */
export function readIfPossible(disk: Disk, file: string): Buffer | undefined {
  try {
    return disk.exists(file) ? disk.readFile(file) : undefined
  } catch (error) {
    if (!isDamage(error)) throw error
    return undefined
  }
}

/** Returns the text of a small file, or undefined if it is missing, unreadable or oversized. */
export function textIfPossible(disk: Disk, file: string): string | undefined {
  try {
    return disk.exists(file) ? readLimited(disk, file).toString() : undefined
  } catch (error) {
    if (!(error instanceof DecodeError || isDamage(error))) throw error
    return undefined
  }
}

/** Checks the epoch of a batch, which its checksum omits. Every leader begins its epoch with a control batch. */
export const mayFollow = (epochBefore: number, epoch: number, isControl: boolean): boolean =>
  epoch === epochBefore || (epoch > epochBefore && isControl)

export function snapshotDamage(disk: Disk, file: string, id: SnapshotId): MetadataDamage | undefined {
  try {
    ensureWhole(disk.readFile(file))
    return undefined
  } catch (error) {
    if (!isDamage(error)) throw error
    return { file, reason: error.message, start: 0, end: id.offset }
  }
}

const MAX_REPORTED = 100

/** Logs damage, and keeps the latest cases for metrics and findings. */
export class DamageReport {
  readonly #logger: Logger
  #found: readonly MetadataDamage[] = []

  constructor(logger: Logger) {
    this.#logger = logger
  }

  get found(): readonly MetadataDamage[] {
    return this.#found
  }

  add(damage: MetadataDamage, outcome: string): void {
    this.#keep(damage)
    this.#logger.error('the metadata log is damaged', { ...damage, outcome }, 'damage')
  }

  /** Reports damaged data from the leader, once however often it is fetched. */
  refused(damage: MetadataDamage): void {
    const { file, reason, start } = damage
    if (this.#found.some((known) => known.file === file && known.start === start)) return
    this.#keep(damage)
    this.#logger.warn('received damaged metadata, fetching it again', { what: file, reason, start })
  }

  #keep(damage: MetadataDamage): void {
    this.#found = [...this.#found, damage].slice(-MAX_REPORTED)
  }
}
