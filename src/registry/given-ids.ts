// An id that a stored record or a running client may carry is never given to another schema (ADR 44).
import { join } from 'node:path'
import { crc32c } from '../../protocol/checksum.ts'
import type { Disk } from '../base/disk.ts'
import type { Logger } from '../base/logger.ts'
import { type Content, fingerprintOf } from './content.ts'
import { notPermitted } from './errors.ts'
import { type IdRange, IdRanges } from './id-ranges.ts'
import { contextOf, type RegistryState } from './state.ts'

const FILE = 'schema-ids.jsonl'
/** A schema that is not remembered gets a new id if it returns. */
const MAX_MEANINGS = 2000
/** Each change appends a line to the file. After this many, the file is rewritten as one line. */
const MAX_LINES = 1000

/** All that decides how the records of an id are decoded. */
export interface Meaning {
  readonly context: string
  readonly fingerprint: string
  /** A reference names a subject and a version, which may be another schema after a reset. */
  readonly referenceIds: readonly (number | undefined)[]
}

export interface GivenId extends Meaning {
  readonly id: number
}

export const meaningOf = (
  state: RegistryState,
  subject: string,
  content: Content & { readonly fingerprint?: string },
): Meaning => ({
  context: contextOf(subject),
  fingerprint: content.fingerprint ?? fingerprintOf(content),
  referenceIds: content.references.map(({ subject, version }) => state.find(subject, version, true)?.id),
})

const keyOf = ({ context, fingerprint, referenceIds }: Meaning): string => `${fingerprint} ${referenceIds} ${context}`

export interface LogDir {
  readonly path: string
  readonly isOnline: boolean
}

interface Stored {
  readonly taken: readonly IdRange[]
  readonly given: readonly GivenId[]
}

const checksumOf = (stored: Stored): number => crc32c(Buffer.from(JSON.stringify(stored)))

const lineOf = (stored: Stored): string => `${JSON.stringify({ ...stored, crc32c: checksumOf(stored) })}\n`

/** What a node knows of schema ids. It is kept in a file, so that it outlives the topic `_schemas`. */
export class GivenIds {
  readonly #taken = new IdRanges()
  readonly #given = new Map<string, GivenId>()
  readonly #disk: Disk
  readonly #file: string | undefined
  readonly #logger: Logger
  /** The first change of a run rewrites the file, which may end in a torn line. */
  #lines = MAX_LINES
  #hasFailed = false

  /** @param dirs the node's log directories. The first that is online gets the file. */
  constructor(disk: Disk, dirs: readonly LogDir[], logger: Logger) {
    const files = dirs.flatMap(({ path, isOnline }) => (isOnline ? join(path, FILE) : []))
    this.#disk = disk
    this.#file = files[0]
    this.#logger = logger
    for (const file of files) this.#read(file)
  }

  get taken(): readonly IdRange[] {
    return this.#taken.ranges
  }

  get stored(): Stored {
    return { taken: this.taken, given: [...this.#given.values()] }
  }

  add({ taken = [], given = [] }: Partial<Stored>): void {
    const change = this.#merge({ taken, given })
    if (change.taken.length + change.given.length > 0) this.#save(change)
  }

  /** Returns the id for a schema that `state` lacks: the one that it had before `_schemas` was lost, or an unused one. */
  idFor(state: RegistryState, meaning: Meaning): number {
    this.add({ taken: state.taken.ranges })
    const former = this.#given.get(keyOf(meaning))?.id
    const isFree = former !== undefined && !state.removed.has(former) && state.byId(former) === undefined
    return isFree ? former : this.#taken.firstFree
  }

  /**
   * Checks the id that an import has chosen. An id that is only reserved passes, since an import is how its schema returns.
   * @throws RegistryError
   */
  checkImport(id: number, subject: string, fingerprint: string): void {
    if (!this.#taken.has(id)) return
    const former = [...this.#given.values()].filter((one) => one.id === id && one.context === contextOf(subject))
    if (former.length === 0 || former.some((one) => one.fingerprint === fingerprint)) return
    throw notPermitted(
      `The id ${id} has belonged to another schema, and records or clients may still carry it: choose another id. ` +
        `If none does, stop the brokers and remove ${FILE} from their log directories.`,
    )
  }

  /** Returns what was new. */
  #merge({ taken, given }: Stored): Stored {
    const isNew = (one: GivenId) =>
      this.#given.size < MAX_MEANINGS && !this.#given.has(keyOf(one)) && this.#given.set(keyOf(one), one)
    return {
      taken: [...taken, ...given.map(({ id }) => [id, id] as const)].filter((range) => this.#taken.add(...range)),
      given: given.filter(isNew),
    }
  }

  #read(file: string): void {
    try {
      const lines = this.#disk.exists(file) ? this.#disk.readFile(file).toString().split('\n').filter(Boolean) : []
      for (const line of lines) {
        const { crc32c: checksum, ...stored } = JSON.parse(line)
        if (checksum !== checksumOf(stored)) throw new Error('a checksum is wrong')
        this.#merge(stored)
      }
    } catch (error) {
      const reason = (error as Error).message
      this.#logger.warn('the schema registry ignores the rest of a damaged file, and rebuilds it from _schemas', {
        file,
        reason,
      })
    }
  }

  /** The file is the second copy beside `_schemas`, so it is not synced, and a failure stops no registration. */
  #save(change: Stored): void {
    const file = this.#file
    if (file === undefined) return
    try {
      if (this.#lines < MAX_LINES) this.#append(file, lineOf(change))
      else this.#disk.replaceFile(file, lineOf(this.stored))
      this.#lines = (this.#lines % MAX_LINES) + 1
      this.#hasFailed = false
    } catch (error) {
      const reason = (error as Error).message
      if (!this.#hasFailed) this.#logger.warn('the schema registry cannot save its copy of the ids', { file, reason })
      this.#hasFailed = true
      this.#lines = MAX_LINES
    }
  }

  #append(path: string, line: string): void {
    const file = this.#disk.open(path, { create: true })
    try {
      file.write(file.size(), [Buffer.from(line)])
    } finally {
      file.close()
    }
  }
}
