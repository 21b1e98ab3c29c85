import path from 'node:path'
import { crc32c } from '../../../protocol/checksum.ts'
import { assert } from '../../base/assert.ts'
import { DiskError, type DiskFile } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Timer } from '../../base/time.ts'
import type { LogEnvironment } from '../../log/shared/environment.ts'
import { WHOLE } from '../../raft/standing.ts'
import type { CommittedBatch, ElectionState, EpochEnd, Standing } from '../../raft/types.ts'
import { textIfPossible } from './metadata-damage.ts'

const PROGRESS_FILE = 'quorum-progress'
/** Exists while the voter abstains. It repeats the standing, so that the loss of either file does no harm. */
const ABSTAIN_FILE = 'quorum-abstain'
/** One sector, which a disk overwrites atomically. */
const FILE_BYTES = 512
const VERSION = 0
const LAZY_SYNC_MS = 1000
/** The loss of no-op records changes no metadata, so their progress is synced rarely. */
const IDLE_SYNC_MS = 30_000
const WAS_EMPTY = 'its metadata directory was empty, while the cluster exists'

/** What a node must know about its metadata log without trusting that log. */
export interface Progress {
  readonly standing: Standing
  /** The log was synced at least up to here. */
  readonly synced: EpochEnd
  readonly committed?: CommittedBatch | undefined
  /** A copy of quorum-state, which has no checksum. */
  readonly election?: ElectionState | undefined
}

interface Syncing {
  /** Returns whether elections depend on this node, so that its progress is synced without delay. */
  readonly isUrgent: () => boolean
  readonly onFailure: (cause: unknown) => void
}

type Environment = Pick<LogEnvironment, 'disk' | 'timers' | 'logger'>

/** Reads and writes the files quorum-progress and quorum-abstain, which Apache Kafka ignores (ADR 24). */
export class ProgressStore {
  readonly path: string
  readonly markerPath: string
  /** The state of the file at the start. Apache Kafka and earlier releases leave none. */
  readonly found: 'intact' | 'damaged' | 'missing'
  readonly #environment: Environment
  readonly #dir: string
  #current: Progress
  #reason: string
  #isUnsynced = false
  /** True while all unsynced changes are about no-op records. */
  #isIdle = true
  #isNameSynced = false
  #syncing: Syncing | undefined
  #timer: Timer | undefined
  #idleTimer: Timer | undefined
  #running: Promise<void> | undefined

  constructor(environment: Environment, dir: string) {
    const { disk } = environment
    this.#environment = environment
    this.#dir = dir
    this.path = fileIn(dir, PROGRESS_FILE)
    const stored = decode(textIfPossible(disk, this.path))
    this.found = stored ? 'intact' : disk.stat(this.path)?.size ? 'damaged' : 'missing'
    this.#current = stored ?? { standing: WHOLE, synced: { epoch: 0, endOffset: 0 } }
    const marker = fileIn(dir, ABSTAIN_FILE)
    this.markerPath = marker
    this.#reason = textIfPossible(disk, marker)?.trim() || 'it has lost a part of its metadata log'
    if (disk.exists(marker) && this.abstention === undefined) this.assume({ standing: { kind: 'forgetful' } })
  }

  get current(): Progress {
    return this.#current
  }

  /** Why the voter abstains, or undefined if it does not. */
  get abstention(): string | undefined {
    return this.#current.standing.kind === 'forgetful' ? this.#reason : undefined
  }

  /** Makes a change that needs no write, because the next start would come to the same conclusion. */
  assume(change: Partial<Progress>): void {
    this.#current = { ...this.#current, ...change }
  }

  /** Writes a change, and syncs it in the background, so that no commit waits for it. */
  note(change: Partial<Progress>, { isIdle = false } = {}): void {
    this.assume(change)
    const file = this.#open()
    if (file === undefined) return
    try {
      file.write(0, [encode(this.#current)])
    } finally {
      file.close()
    }
    this.#isIdle = isIdle && (this.#isIdle || !this.#isUnsynced)
    this.#isUnsynced = true
    this.#scheduleSync()
  }

  /** Writes and syncs a change. */
  save(change: Partial<Progress>): void {
    const { disk } = this.#environment
    disk.makeDir(this.#dir)
    this.note(change)
    const file = disk.open(this.path)
    try {
      file.sync()
    } finally {
      file.close()
    }
    this.#isUnsynced = false
    disk.syncDir(this.#dir)
    disk.syncDir(path.dirname(this.#dir))
  }

  /** Changes the standing durably. `reason` says why a voter is forgetful. */
  setStanding(standing: Standing, reason = WAS_EMPTY): void {
    const { disk, logger } = this.#environment
    const marker = this.markerPath
    const before = this.#current.standing.kind
    this.save({ standing })
    if (standing.kind === 'forgetful') {
      this.#reason = reason
      disk.replaceFile(marker, `${reason}\n`, { sync: true })
    } else if (before === 'forgetful') {
      disk.remove(marker)
      disk.syncDir(this.#dir)
      if (this.#reason !== WAS_EMPTY) logger.info('this controller has copied the metadata log, and votes again')
    } else if (before === 'recovered') {
      logger.info('a majority of the voters has the recovered metadata log')
    }
  }

  startSyncing(syncing: Syncing): void {
    this.#syncing = syncing
  }

  stopSyncing(): void {
    this.#syncing = undefined
    this.#timer?.cancel()
    this.#idleTimer?.cancel()
  }

  /** Resolves when all changes so far are on the disk. */
  async sync(): Promise<void> {
    await this.#running
    await this.#syncFile()
  }

  #scheduleSync(): void {
    const syncing = this.#syncing
    if (syncing === undefined || this.#timer !== undefined || !this.#isUnsynced) return
    if (this.#isIdle) {
      this.#idleTimer ??= this.#environment.timers.after(IDLE_SYNC_MS, () => {
        this.#idleTimer = undefined
        this.#isIdle = false
        this.#scheduleSync()
      })
      return
    }
    this.#timer = this.#environment.timers.after(syncing.isUrgent() ? 0 : LAZY_SYNC_MS, () => {
      this.#running = this.#syncFile().then(() => {
        this.#timer = undefined
        this.#scheduleSync()
      }, syncing.onFailure)
    })
  }

  async #syncFile(): Promise<void> {
    if (!this.#isUnsynced) return
    this.#isUnsynced = false
    const file = this.#open()
    if (file === undefined) return
    try {
      await file.syncAsync()
    } finally {
      file.close()
    }
    if (!this.#isNameSynced) await this.#environment.disk.syncDirAsync(this.#dir)
    this.#isNameSynced = true
  }

  /** Returns undefined if the whole directory is gone, which the next start sees without this file. */
  #open(): DiskFile | undefined {
    try {
      return this.#environment.disk.open(this.path, { create: true })
    } catch (error) {
      if (error instanceof DiskError && error.code === 'ENOENT') return undefined
      throw error
    }
  }
}

/** Returns one line: the version, the CRC32C of the JSON text, that text, and padding. */
function encode(progress: Progress): Buffer {
  const line = lineOf(JSON.stringify(progress))
  assert(line.length < FILE_BYTES, `${PROGRESS_FILE} does not fit into a sector`)
  return Buffer.from(`${line.padEnd(FILE_BYTES - 1)}\n`)
}

const lineOf = (json: string): string => `${VERSION} ${crc32c(Buffer.from(json))} ${json}`

function decode(text: string | undefined): Progress | undefined {
  const [line, json] = /^\S+ \S+ (\{\S+\})/.exec(text?.slice(0, FILE_BYTES) ?? '') ?? []
  return json !== undefined && line === lineOf(json) ? JSON.parse(json) : undefined
}
