import type { Fact, OfClient } from '../../../protocol/journal.ts'
import { BoundedMap, shortened } from '../../base/bounded.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { Journal, type OpenEntry, type ShelfName } from '../../journal/journal.ts'
import { RUN } from '../../journal/merge.ts'
import type { Link } from '../witness/facts.ts'

export const LOGGER_NAME = 'odradek.journal'

export interface NotebookOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** Returns the factor by which the journal and its tables shrink in a small heap. A start must not pay for that. */
  readonly scale: () => number
  newId(): string
  keepsTraffic(): boolean
}

type Extensible = Pick<OfClient, 'isTool'> & {
  kind: Fact['kind']
  id: number
  revision: number
  atMs: number
  lastMs?: number
}

export const clientOf = ({ clientId, connection, number, isTool }: Link): OfClient => ({
  clientId,
  host: connection.remote.host,
  connection: number,
  isTool: isTool || undefined,
})

export const softwareOf = ({ connection: { softwareName, softwareVersion } }: Link): string | undefined =>
  softwareName && shortened(`${softwareName} ${softwareVersion}`)

/** Writes facts into a broker's journal, and into its log at the level `trace`. */
export class Notebook {
  journal: Journal
  /** Is called for each fact that is noted or extended, unless it is of a tool. */
  onFact: ((kind: Fact['kind']) => void) | undefined
  /** The numbers of the open connections that have written, read or joined a group. */
  readonly used = new Set<number>()
  readonly #options: NotebookOptions
  /** The id of the last entry `cleared`. No earlier entry grows past it. */
  #clearedId = 0

  constructor(options: NotebookOptions) {
    this.#options = options
    this.journal = new Journal(options.clock, options.newId(), options.scale)
  }

  /** Returns a table of what the next facts may continue. */
  table<Value>(maxSize: number): BoundedMap<string, Value> {
    return new BoundedMap(() => Math.ceil(this.#options.scale() * maxSize))
  }

  get nowMs(): number {
    return this.#options.clock.wallMs()
  }

  /** While this is true, each write, read and commit has a line of its own, and so an entry. */
  get isTracing(): boolean {
    return this.#options.logger.levels?.writes(LOGGER_NAME, 'trace') ?? false
  }

  get hasTraffic(): boolean {
    return this.#options.keepsTraffic() || this.isTracing
  }

  use({ connection, number }: Link): void {
    if (connection.isOpen) this.used.add(number)
  }

  /** @param holds tells whether the fact is still true, and so must outlast newer ones */
  note<Kind extends Fact['kind']>(
    shelf: ShelfName,
    fact: Fact<Kind> & { kind: Kind },
    holds?: () => boolean,
  ): OpenEntry<Kind> {
    const isTool = 'isTool' in fact && fact.isTool === true
    if (!isTool && this.isTracing)
      this.#options.logger.trace(fact.kind, { ...fact, kind: undefined, lastMs: undefined })
    if (!isTool) this.onFact?.(fact.kind)
    return this.journal.add<Kind>(isTool ? 'tools' : shelf, fact, holds)
  }

  /** Returns whether an entry can take what happens now. */
  isOpen(entry: Extensible, pauseMs = RUN.pauseMs, nowMs = this.nowMs): boolean {
    const isOver = nowMs - (entry.lastMs ?? entry.atMs) > pauseMs || nowMs - entry.atMs > RUN.ageMs
    return !isOver && entry.revision !== 0 && entry.id > this.#clearedId && !this.isTracing
  }

  /** Like `isOpen`, but the entry then counts as changed, and the caller must change it. */
  extends(entry: Extensible, pauseMs = RUN.pauseMs): boolean {
    const { nowMs } = this
    if (!this.isOpen(entry, pauseMs, nowMs)) return false
    this.journal.revise(entry)
    if (!entry.isTool) this.onFact?.(entry.kind)
    entry['lastMs' in entry ? 'lastMs' : 'atMs'] = nowMs
    return true
  }

  noteCleared(): void {
    const { id } = this.note('rare', { kind: 'cleared' }, (): boolean => id === this.#clearedId)
    this.#clearedId = id
  }

  clear(): void {
    this.#clearedId = 0
    this.journal.close()
    this.journal = new Journal(this.#options.clock, this.#options.newId(), this.#options.scale)
  }
}
