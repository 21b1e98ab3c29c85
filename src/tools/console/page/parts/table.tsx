import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { change, useAddress } from '../address.ts'
import { count } from '../format.ts'
import { Empty, More } from './layout.tsx'

const FIRST_ROWS = 100

export interface Column<Row> {
  readonly name: string
  /** Shown in the table's header instead of the column's name. It is ignored if the column has `sortBy`. */
  readonly head?: ComponentChildren
  /**
   * The CSS classes of the column:
   * - `number` aligns the text to the right.
   * - `fill` takes the remaining width, and truncates text that does not fit.
   * - `name` spreads a long name over several lines.
   * - `wrap` lets the text wrap.
   * - `mono` uses a monospaced font.
   * - `unnamed` shows the column's name only to screen readers.
   * - `minor` hides the column on a phone.
   * - `extra` hides the column on a phone and in a narrow window.
   * - `rare` shows the column only in a wide window.
   */
  readonly style?: string
  cell(row: Row): ComponentChildren
  sortBy?(row: Row): string | number
}

/** A column of numbers that can be sorted. */
export const numbers = <Row,>(
  name: string,
  pick: (row: Row) => number | null,
  { format = count, style = '' } = {},
): Column<Row> => ({
  name,
  style: `number ${style}`,
  cell: (row) => format(pick(row)),
  sortBy: (row) => pick(row) ?? -1,
})

interface TableProps<Row> {
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  readonly empty?: ComponentChildren
  /** Number of rows that are shown at first. */
  readonly first?: number
  keyOf(row: Row): string | number
  onRowClick?(row: Row): void
}

const NAMES = new Intl.Collator('en', { numeric: true })

export function Table<Row>({ label, columns, rows, empty, first = FIRST_ROWS, keyOf, onRowClick }: TableProps<Row>) {
  const { sort = '' } = useAddress().query
  const [limit, setLimit] = useState(first)
  if (rows.length === 0) return empty ? <Empty>{empty}</Empty> : null
  const sortBy = columns.find(({ name }) => name === sort.replace(/^-/, ''))?.sortBy
  const sign = sort.startsWith('-') ? -1 : 1
  const sorted = sortBy ? rows.toSorted((one, other) => sign * compare(sortBy(one), sortBy(other))) : rows
  const click = (row: Row) => (event: MouseEvent) => {
    const isOwn = (event.target as Element).closest('a, button, label') === null && getSelection()?.type !== 'Range'
    if (isOwn) onRowClick?.(row)
  }
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must reach a table that scrolls */}
      <div class="table" tabIndex={0}>
        <table aria-label={label} class={onRowClick && 'clickable'}>
          <thead>
            <tr>
              {columns.map((column) => (
                <Head key={column.name} column={column} sort={sort} />
              ))}
            </tr>
          </thead>
          <tbody>
            {sorted.slice(0, limit).map((row) => (
              <tr key={keyOf(row)} onClick={onRowClick && click(row)}>
                {columns.map(({ name, style, cell }) => (
                  <td key={name} class={style}>
                    {style?.split(' ').includes('name') ? <div>{cell(row)}</div> : cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <More shown={limit} total={rows.length} onMore={setLimit} />
    </>
  )
}

const compare = (one: string | number, other: string | number): number =>
  typeof one === 'number' ? one - Number(other) : NAMES.compare(one, String(other))

function Head<Row>({ column: { name, head, style, sortBy }, sort }: { column: Column<Row>; sort: string }) {
  const order = sort === name ? 'ascending' : sort === `-${name}` ? 'descending' : undefined
  // The first click on a column of numbers sorts it in descending order, since the largest numbers matter most.
  const isDescending = order === undefined ? style?.includes('number') : order === 'ascending'
  return (
    <th scope="col" class={style} aria-sort={sortBy && order}>
      {sortBy ? (
        <button type="button" onClick={() => change({ sort: isDescending ? `-${name}` : name })}>
          {name}
        </button>
      ) : (
        (head ?? <span>{name}</span>)
      )}
    </th>
  )
}
