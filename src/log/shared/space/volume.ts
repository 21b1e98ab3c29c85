import { MIB } from '../../../base/byte-size.ts'
import { knownSpace, onDiskError } from '../../../base/disk.ts'
import type { Logger } from '../../../base/logger.ts'
import type { System } from '../../../base/ports.ts'
import type { LogConfig } from '../../log-config.ts'
import { ReserveFile } from './reserve-file.ts'
import type { WriteBack } from './write-back.ts'

const SMALL_RESERVE_BYTES = 3 * MIB
const LARGE_RESERVE_BYTES = 256 * MIB
const MAX_FILE_BYTES = 16 * MIB
/** Writing this much of the reserve file blocks the event loop for less than a millisecond. */
const FILE_STEP_BYTES = MIB
/** Free space is measured again after this many bytes. They fit into the reserve file if the space has vanished. */
const MAX_UNMEASURED_BYTES = 4 * MIB
/** Writes resume a little above the reserve, so that a few freed blocks do not end and begin the state again. */
const RESUME_FACTOR = 1.125

const FULL_DISK_REMEDY =
  'free space on the volume, or lower odradek.disk.reserve.bytes; if topics fill it, delete records or lower their retention'

/**
 * The kinds of writes, in the order in which a filling disk stops them. Followers go on longer than producers, so that
 * on equal disks they can copy all that their leader has taken. `internal` is the state of groups, transactions and
 * tiered storage.
 */
export type Writer = 'producer' | 'replica' | 'internal'

const INTERNAL_TOPICS = new Set([
  '__remote_log_metadata',
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
])

/** Returns the kind of write that creates or copies a replica of this topic. */
export const writerOf = (topic: string): Writer => (INTERNAL_TOPICS.has(topic) ? 'internal' : 'replica')

export interface VolumeOptions {
  readonly system: Pick<System, 'disk' | 'timers' | 'random'>
  readonly config: Pick<LogConfig, 'odradek.disk.reserve.bytes'>
  readonly logger: Logger
  /** False in development, for a test broker and for temporary data, which get the smallest reserve and no reserve file. */
  readonly isKept: boolean
  readonly writeBack?: WriteBack | undefined
}

/** Returns 5% of a volume, within limits that suit very small and very large ones. */
export const defaultReserveBytes = (totalBytes: number, isKept: boolean): number =>
  Math.floor(Math.min(Math.max(isKept ? totalBytes / 20 : 0, SMALL_RESERVE_BYTES), totalBytes / 8, LARGE_RESERVE_BYTES))

/** The free space of one data directory, and the decision which writes may use it (ADR 27). */
export class Volume {
  readonly dir: string
  /** Undefined for temporary data, and if pacing is turned off. */
  readonly writeBack: WriteBack | undefined
  /** True while producers are refused. */
  isFull = false
  /** As last measured. */
  usableBytes = 0
  /** NaN if the size is unknown. */
  totalBytes = Number.NaN
  /** 0 if the reserve is turned off, or the size of the volume is unknown. */
  reserveBytes = 0
  /** Counts the writes to files of this directory. */
  writes = 0
  /** Counts the requests for space. The metadata log makes none. */
  requests = 0
  readonly #options: VolumeOptions
  readonly #file: ReserveFile
  /** What may be admitted before the next measurement. */
  #allowanceBytes = 0
  /** Admitted, but not written yet: logs write at the end of a turn. */
  #unwrittenBytes = 0

  constructor(dir: string, options: VolumeOptions) {
    this.dir = dir
    this.writeBack = options.writeBack
    this.#options = options
    this.#file = new ReserveFile(options.system.disk, dir)
  }

  get isNearlyFull(): boolean {
    return this.isFull || this.usableBytes < 2 * this.reserveBytes
  }

  /** Returns whether `bytes` may be written in this turn of the event loop. Most calls do not ask the file system. */
  admits(writer: Writer, bytes: number): boolean {
    this.requests++
    if (bytes >= this.#allowanceBytes && !this.hasRoom(writer, bytes)) return false
    this.#allowanceBytes -= bytes
    this.#unwrittenBytes += bytes
    return true
  }

  wrote(bytes: number): void {
    this.writes++
    this.writeBack?.switch.wrote(bytes)
    this.#unwrittenBytes = Math.max(0, this.#unwrittenBytes - bytes)
  }

  /** Like `admits`, but always measures, and promises nothing. */
  hasRoom(writer: Writer, bytes: number): boolean {
    if (writer === 'producer' && this.isFull) return false
    const leftBytes = this.#measure() - bytes
    if (this.reserveBytes === 0) return true
    if (writer === 'producer') return !this.isFull && leftBytes >= this.reserveBytes / 2
    if (leftBytes >= this.reserveBytes / 4) return true
    return writer === 'internal' && leftBytes + this.#file.sizeBytes >= this.#fileBytes / 2
  }

  get #fileBytes(): number {
    return Math.floor(Math.min(this.reserveBytes / 2, MAX_FILE_BYTES))
  }

  /** Returns the bytes that are free for further writes. */
  #measure(): number {
    this.#readSpace()
    // Some admitted bytes are never written, such as those of a duplicate.
    if (this.#unwrittenBytes > 0)
      this.#options.system.timers.soon(() => {
        this.#unwrittenBytes = 0
      })
    const { reserveBytes } = this
    const freeBytes = this.usableBytes - this.#unwrittenBytes
    if (reserveBytes === 0) this.#allowanceBytes = MAX_UNMEASURED_BYTES
    else if (this.isFull || this.usableBytes < reserveBytes) this.#becomeFull()
    else this.#allowanceBytes = Math.min(freeBytes - reserveBytes, reserveBytes / 8, MAX_UNMEASURED_BYTES)
    return freeBytes
  }

  #readSpace(): void {
    const { system, config, isKept } = this.#options
    const read = () => {
      const space = knownSpace(system.disk, this.dir)
      this.usableBytes = space?.usableBytes ?? 0
      this.totalBytes = space?.totalBytes ?? Number.NaN
      this.reserveBytes = space
        ? (config['odradek.disk.reserve.bytes'] ?? defaultReserveBytes(space.totalBytes, isKept))
        : 0
    }
    onDiskError(read, () => {
      this.reserveBytes = 0
    })
  }

  #becomeFull(): void {
    this.#allowanceBytes = 0
    if (this.isFull) return
    this.isFull = true
    const { dir, usableBytes, reserveBytes } = this
    const fields = { dir, usableBytes, reserveBytes, remedy: FULL_DISK_REMEDY }
    this.#options.logger.error('the disk is full: refusing records until there is room', fields)
  }

  /** Notices space that has been freed, or that other programs have taken. */
  check(): void {
    this.#measure()
    const { dir, usableBytes, reserveBytes } = this
    if (!this.isFull || usableBytes < RESUME_FACTOR * reserveBytes) return
    this.isFull = false
    this.#options.logger.info('the disk has room again: accepting records', { dir, usableBytes })
  }

  /** Removes a reserve file that an earlier run has left, if none is wanted. */
  dropUnwantedFile(): void {
    if (!this.#options.isKept) this.#file.remove()
  }

  /** Adds a part to the reserve file if it lacks one, and the last `check` found room. Returns whether it did. */
  refill(): boolean {
    const { system, isKept } = this.#options
    if (!isKept || this.reserveBytes === 0) return false
    const bytes = Math.min(this.#fileBytes - this.#file.sizeBytes, FILE_STEP_BYTES)
    return bytes > 0 && this.usableBytes - bytes >= this.reserveBytes / 2 && this.#file.grow(bytes, system.random)
  }

  /**
   * Frees room for a call that has failed for lack of it. Returns false if there is none left. It frees little at a
   * time, because the program that has filled the volume may take the rest.
   */
  makeRoom(bytes: number): boolean {
    this.#measure()
    return this.#file.shrink(bytes + Math.max(4096, Math.floor(this.#fileBytes / 256)))
  }
}
