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
  readonly inDump: ReadonlySet<number>
}

const NEEDED = { directory: ['.snapshot', '.leader_epoch_checkpoint'], bucket: ['.indexes', '.rsm-manifest'] }

export const range = (start: number, end: number): number[] =>
  Array.from({ length: Math.max(0, end - start) }, (_, at) => start + at)

/** @param damaged the keys of the objects that were changed after the copy */
export function holdingsOf(
  life: Life,
  objects: ReadonlyMap<string, Buffer>,
  { layout, damaged, dumped }: { layout: Layout; damaged: readonly string[]; dumped: Dumped | undefined },
): Holdings {
  const keys = [...objects.keys()].filter((key) => key.includes(life.id))
  const notes = keys.filter((key) => key.includes('/log-starts/'))
  const start = Math.max(
    0,
    ...notes.map((key) => Number.parseInt(String(objects.get(key)) || key.split('/').at(-1)!, 10)),
  )
  const has = (key: string) => objects.has(key) && !damaged.includes(key)
  const inStore = keys
    .filter((key) => key.endsWith('.log'))
    .flatMap((key) => {
      const all = [...batches(objects.get(key)!)]
      const offsets = range(all[0]!.baseOffset, all.at(-1)!.nextOffset)
      const hasAbort = life.entries.some(
        ({ transaction }) => transaction?.end?.isCommit === false && offsets.includes(transaction.end.offset),
      )
      const needed = ['.log', ...NEEDED[layout], ...(hasAbort && layout === 'directory' ? ['.txnindex'] : [])]
      return needed.every((suffix) => has(key.replace(/\.log$/, suffix))) ? offsets : []
    })
  const retained = (offsets: number[]) => new Set(offsets.filter((offset) => offset >= start))
  return {
    start,
    inStore: retained(inStore),
    inDump: retained(dumped ? range(dumped.startOffset, dumped.endOffset) : []),
  }
}

export function owed({ entries }: Life, { start, inStore, inDump }: Holdings, dumped: Dumped | undefined) {
  const isHeld = (offset: number) => inStore.has(offset) || inDump.has(offset)
  const storedEnd = Math.max(start, ...[...inStore].map((offset) => offset + 1))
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
