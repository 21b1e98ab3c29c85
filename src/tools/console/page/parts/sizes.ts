import { duration, size, UNKNOWN } from '../format.ts'
import { type Column, numbers } from './table.tsx'

interface Tiered {
  readonly remoteBytes: number | null
  readonly unstoredMs: number | null
}

/** Returns the sizes to show, each with its name: a local and a remote one if any row has tiered storage. */
export const sizesOf = <Row extends Tiered>(
  rows: readonly Row[],
  localBytes: (row: Row) => number | null,
): [name: string, bytes: (row: Row) => number | null][] =>
  rows.some(({ remoteBytes }) => remoteBytes !== null)
    ? [
        ['Local size', localBytes],
        ['Remote size', ({ remoteBytes }) => remoteBytes],
      ]
    : [['Size', localBytes]]

export const sizeColumns = <Row extends Tiered>(
  rows: readonly Row[],
  localBytes: (row: Row) => number | null,
): Column<Row>[] => [
  ...sizesOf(rows, localBytes).map(([name, bytes]) => numbers(name, bytes, { format: size, style: 'minor' })),
  ...(rows.some(({ unstoredMs }) => unstoredMs !== null)
    ? [numbers('Oldest not uploaded', ({ unstoredMs }: Row) => unstoredMs, { format: age, style: 'minor' })]
    : []),
]

const age = (ms: number | null): string => (ms === null ? UNKNOWN : ms === 0 ? 'none' : duration(ms))
