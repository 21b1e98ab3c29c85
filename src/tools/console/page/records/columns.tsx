// Defines the columns of the table of records, and the controls with which the user adds columns for fields and headers.
import type { Mark, ShownRecord } from '../../answers.ts'
import { change, changedLink, useAddress } from '../address.ts'
import { ranges, time } from '../format.ts'
import { named } from '../parts/status.tsx'
import type { Column } from '../parts/table.tsx'
import { AbsentFields } from './absent-fields.tsx'
import { DataLine, Marked } from './data.tsx'
import { type Progress, placeOf } from './search.ts'
import { zoneAt } from './zone.ts'

const MAX_HEADER_COLUMNS = 10

export const recordLink = (record: ShownRecord): string => changedLink({ record: placeOf(record) })

const markIn = ({ marks }: ShownRecord, part: Mark['part'], header: string | null = null) =>
  marks.find((mark) => mark.part === part && mark.header === header)

/**
 * Returns the names of the record headers that are shown as columns. They come from the URL parameter `headers`, in
 * which line feeds separate the names.
 */
export const useHeaderColumns = (): string[] => useAddress().query.headers?.split('\n', MAX_HEADER_COLUMNS) ?? []

const headerColumn = (name: string): Column<ShownRecord> => ({
  name: `Header ${name}`,
  head: <span title={name}>{named(name)}</span>,
  style: 'mono header',
  cell: (record) => {
    const header = record.headers.find(({ key }) => key === name)
    return (
      header && (
        <span data-name={name}>
          <DataLine data={header.value} mark={markIn(record, 'header', name)} />
        </span>
      )
    )
  },
})

const fieldColumn = (field: string, index: number): Column<ShownRecord> => ({
  name: `Field ${index}`,
  head: <span title={field}>{field}</span>,
  style: 'mono header',
  cell: ({ cells: { [index]: text } }) =>
    typeof text === 'string' && (
      <span data-name={field} title={text}>
        <bdi>{text}</bdi>
      </span>
    ),
})

/** Names the chosen fields that no listed record has, since they may be misspelt. */
export function EmptyColumns({ columns, records }: Progress) {
  const empty = columns.filter((_, index) => records.every(({ cells }) => cells[index] === null))
  return records.length === 0 ? null : <AbsentFields fields={empty} which="listed" />
}

export const columnsWith = (headers: readonly string[], fields: readonly string[] = []): Column<ShownRecord>[] => [
  { name: `Time, ${zoneAt(Date.now())}`, style: 'muted time', cell: ({ timestamp }) => time(timestamp) },
  { name: 'Partition', style: 'number partition', cell: ({ partition }) => partition },
  { name: 'Offset', style: 'number offset', cell: (record) => <a href={recordLink(record)}>{record.offset}</a> },
  { name: 'Key', style: 'mono key', cell: (record) => <DataLine data={record.key} mark={markIn(record, 'key')} /> },
  ...fields.map(fieldColumn),
  {
    name: 'Value',
    style: 'mono fill',
    cell: (record) => (
      <>
        <div class="line">
          {record.transaction === 'aborted' && <span class="tag bad">aborted</span>}
          {record.transaction === 'unstable' && <span class="tag warn">not yet stable</span>}
          {record.alsoIn && (
            <span class="tag warn">
              key also in partition{record.alsoIn.length > 1 && 's'} {ranges(record.alsoIn)}
            </span>
          )}
          <DataLine data={record.value} mark={markIn(record, 'value')} absent="tombstone" />
        </div>
        {record.marks
          .filter(({ header }) => header !== null && !headers.includes(header))
          .map((mark) => (
            <div key={mark.header} class="line">
              <span class="tag">header</span>
              <bdi>{mark.header}</bdi>: <Marked {...mark} />
            </div>
          ))}
      </>
    ),
  },
  ...headers.map(headerColumn),
  { name: 'Headers', style: 'number minor muted', cell: ({ headerCount }) => headerCount || '' },
]

/**
 * A drop-down menu of record header names. Choosing a name shows or hides that header's column in the table of records.
 */
export function HeaderChoice({ known, chosen }: { known: readonly string[]; chosen: readonly string[] }) {
  const others = known.filter((name) => !chosen.includes(name) && !name.includes('\n')).toSorted()
  const names = [...chosen, ...(chosen.length < MAX_HEADER_COLUMNS ? others : [])]
  if (names.length === 0) return null
  const flip = ({ currentTarget }: { currentTarget: HTMLSelectElement }) => {
    const name = names[currentTarget.selectedIndex - 1]!
    const next = chosen.includes(name) ? chosen.filter((each) => each !== name) : [...chosen, name]
    currentTarget.selectedIndex = 0
    change({ headers: next.length > 0 ? next.join('\n') : undefined })
  }
  return (
    <select class="header-choice" aria-label="Header columns" onChange={flip}>
      <option>Header columns</option>
      {names.map((name) => (
        <option key={name}>{`${chosen.includes(name) ? 'Hide' : 'Show'} ${named(name)}`}</option>
      ))}
    </select>
  )
}
