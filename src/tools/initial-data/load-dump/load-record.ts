import { join } from 'node:path'
import type { Disk } from '../../../base/disk.ts'
import { ConfigError, type TopicToCreate } from '../../../node/config/config-sources.ts'
import type { RestorePlan } from '../../../tiered/restore/plan.ts'
import type { Dump } from '../../dump/reader.ts'
import { unfinishedLoadFile, WITHOUT_SCHEMAS } from '../backup.ts'

export interface LoadPlan {
  /** The topics that the load creates and fills. */
  readonly topics: readonly TopicToCreate[]
  /** The dump's topics that a restore has brought back, which get only their group offsets. */
  readonly joined?: readonly string[]
  /** No group offset of the dump may lie beyond these. */
  readonly unproven?: RestorePlan['ofDump']['unproven']
}

interface LoadNote extends LoadPlan {
  readonly dir: string
  readonly crc32c: string
}

/**
 * Tracks the progress of importing the files written by `odradek dump`. The import writes a marker file to the data
 * directory before changing any topic, and renames the file at the end. After a crash, the marker shows whether the
 * import was interrupted.
 */
export class LoadRecord {
  readonly unfinishedFile: string
  readonly #disk: Disk
  readonly #dataDir: string
  readonly #dump: Dump
  readonly #finished: string
  /**
   * The path of a marker file. The file exists if the dump was loaded without its schemas because no schema registry
   * was running.
   */
  readonly #withoutSchemas: string

  constructor(disk: Disk, dataDir: string, dump: Dump) {
    this.#disk = disk
    this.#dataDir = dataDir
    this.#dump = dump
    this.unfinishedFile = unfinishedLoadFile(dataDir)
    this.#finished = join(dataDir, `loaded-dump-${dump.manifest.crc32c}.json`)
    this.#withoutSchemas = join(dataDir, `loaded-dump-${dump.manifest.crc32c}${WITHOUT_SCHEMAS}`)
  }

  get isFinished(): boolean {
    return this.#disk.exists(this.#finished)
  }

  get lacksSchemas(): boolean {
    return this.#disk.exists(this.#withoutSchemas)
  }

  /**
   * Records whether the schemas exported by `odradek dump` have been imported. If they have not, the broker can import
   * them when it is next started with a schema registry.
   */
  noteSchemas(areLoaded: boolean): void {
    if (areLoaded) this.#disk.remove(this.#withoutSchemas)
    else this.#disk.replaceFile(this.#withoutSchemas, '', { sync: true })
  }

  /**
   * Returns the plan of an interrupted earlier import, or undefined if there was none. Throws a ConfigError if that
   * import was loading a different dump.
   */
  unfinishedPlan(): LoadPlan | undefined {
    if (!this.#disk.exists(this.unfinishedFile)) return undefined
    const { dir, crc32c, ...plan } = JSON.parse(this.#disk.readFile(this.unfinishedFile).toString()) as LoadNote
    if (crc32c === this.#dump.manifest.crc32c) return plan
    throw new ConfigError(
      `An earlier start was interrupted while it loaded another dump, ${dir}: ` +
        `load that dump again, or remove ${this.unfinishedFile} to keep its topics as they are.`,
    )
  }

  begin(plan: LoadPlan): void {
    const note: LoadNote = { dir: this.#dump.dir, crc32c: this.#dump.manifest.crc32c, ...plan }
    this.#disk.replaceFile(this.unfinishedFile, JSON.stringify(note), { sync: true })
  }

  finish(): void {
    this.#disk.rename(this.unfinishedFile, this.#finished)
    this.#disk.syncDir(this.#dataDir)
  }
}
