// Says from the files of a store and of a dump what a restore owes.
import { batches } from '../../../protocol/records/batch.ts'
import type { Life } from './history.ts'
import type { Layout } from './site.ts'

export interface Dumped {
  readonly startOffset: number
  readonly endOffset: number
}

export interface Holdings {
  /** The log start that the store notes. */
  readonly start: number
  readonly inStore: ReadonlySet<number>
  /** The offsets of a damaged batch, in a segment that is otherwise whole. */
  readonly inDamage: readonly number[]
  readonly inDump: ReadonlySet<number>
}

const NEEDED = { directory: ['.snapshot', '.leader_epoch_checkpoint'], bucket: ['.indexes', '.rsm-manifest'] }

export const range = (start: number, end: number): number[] =>
  Array.from({ length: Math.max(0, end - start) }, (_, at) => start + at)

interface Circumstances {
  readonly layout: Layout
  /** The keys of the objects that were spoilt or removed after the copy. */
  readonly damaged: readonly string[]
  /** The offsets of one damaged batch, by the key of its log. */
  readonly flipped: ReadonlyMap<string, readonly number[]>
  readonly dumped: Dumped | undefined
}

export function holdingsOf(
  life: Life,
  objects: ReadonlyMap<string, Buffer>,
  { layout, damaged, flipped, dumped }: Circumstances,
): Holdings {
  const keys = [...objects.keys()].filter((key) => key.includes(life.id))
  const notes = keys.filter((key) => key.includes('/log-starts/'))
  const start = Math.max(
    0,
    ...notes.map((key) => Number.parseInt(String(objects.get(key)) || key.split('/').at(-1)!, 10)),
  )
  const has = (key: string) => objects.has(key) && !damaged.includes(key)
  const inDamage: number[] = []
  const inStore = keys
    .filter((key) => key.endsWith('.log'))
    .flatMap((key) => {
      const all = [...batches(objects.get(key)!)]
      const offsets = range(all[0]!.baseOffset, all.at(-1)!.nextOffset)
      const hasAbort = life.entries.some(
        ({ transaction }) => transaction?.end?.isCommit === false && offsets.includes(transaction.end.offset),
      )
      const needed = ['.log', ...NEEDED[layout], ...(hasAbort && layout === 'directory' ? ['.txnindex'] : [])]
      const bad = flipped.get(key) ?? []
      // Only an intact log can stand in for its manifest.
      if (bad.length > 0) needed.push('.rsm-manifest')
      if (!needed.every((suffix) => has(key.replace(/\.log$/, suffix)))) return []
      inDamage.push(...bad)
      return offsets.filter((offset) => !bad.includes(offset))
    })
  const retained = (offsets: number[]) => new Set(offsets.filter((offset) => offset >= start))
  return {
    start,
    inStore: retained(inStore),
    inDamage,
    inDump: retained(dumped ? range(dumped.startOffset, dumped.endOffset) : []),
  }
}

export function owed({ entries }: Life, { start, inStore, inDamage, inDump }: Holdings, dumped: Dumped | undefined) {
  const isHeld = (offset: number) => inStore.has(offset) || inDump.has(offset)
  const storedEnd = Math.max(start, ...[...inStore, ...inDamage].map((offset) => offset + 1))
  const end = Math.max(storedEnd, dumped?.endOffset ?? 0)
  const committed = range(start, end).filter((offset) => {
    const { value, transaction } = entries[offset]!
    return value !== undefined && isHeld(offset) && (transaction === undefined || transaction.end?.isCommit)
  })
  const isKnown = (offset: number) =>
    range(offset, (entries[offset]!.transaction?.end?.offset ?? offset) + 1).every(isHeld)
  const lost = range(start, end).filter((offset) => !isHeld(offset))
  return {
    end,
    lost,
    hasGap: lost.some((offset) => offset < storedEnd),
    /** A transaction whose outcome is lost counts as aborted. */
    required: committed.filter((offset) => inDump.has(offset) || isKnown(offset)),
    allowed: committed,
  }
}
