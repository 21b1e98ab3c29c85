import { useEffect, useState } from 'preact/hooks'
import type { ShownRecord } from '../../answers.ts'
import { go, useAddress } from '../address.ts'
import { count } from '../format.ts'
import { numberOf } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { Status } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'
import { columnsWith, EmptyColumns, FieldChoice, HeaderChoice, recordLink, useHeaderColumns } from './columns.tsx'
import { download } from './download.ts'
import { emptyText, Gaps, summary } from './outcome.tsx'
import { RecordDrawer } from './record.tsx'
import { Replay } from './replay.tsx'
import { type Criteria, isUncommitted, placeOf, useSearch } from './search.ts'
import { SearchForm } from './search-form.tsx'
import { FormatChoice, useViewFormats } from './view-formats.tsx'

interface RecordsProps {
  readonly topic: string
  /** A counter that is incremented to run the same search again. */
  readonly round: number
  searchAgain(): void
}

export function Records({ topic, round, searchAgain }: RecordsProps) {
  const { from = 'newest', at, partition, key, text, where, columns, live, record: place } = useAddress().query
  const isLive = live !== undefined && from === 'newest'
  const headers = useHeaderColumns()
  const criteria: Criteria = {
    from,
    at: numberOf(at),
    partition: numberOf(partition),
    key,
    text,
    where,
    headers,
    columns,
    ...useViewFormats(),
  }
  const { progress, more, stop } = useSearch(topic, criteria, isLive, round)
  const { records, state, error, leftOut } = progress
  const {
    chosen,
    deselect,
    column: selection,
  } = useSelection(records, JSON.stringify([from, at, partition, key, text, where, round]))
  const isFiltered = key !== undefined || text !== undefined || where !== undefined
  const saved = chosen.length > 0 ? chosen : records.filter((record) => !isUncommitted(record))
  const onReplayed = (written: readonly ShownRecord[], isComplete: boolean) => {
    deselect(written)
    if (isComplete) searchAgain()
  }
  return (
    <>
      <SearchForm key={JSON.stringify(criteria)} criteria={criteria} isLive={isLive} onSearch={searchAgain} />
      <div class="actions view-choices">
        <FieldChoice chosen={columns} />
        <FormatChoice part="key" />
        <FormatChoice part="value" />
        <HeaderChoice known={progress.headerNames} chosen={headers} />
      </div>
      {error && !error.isOutage && <Notice tone="bad">{error.message}</Notice>}
      <Gaps {...progress} />
      <EmptyColumns {...progress} />
      <div class="results">
        {state === 'searching' && progress.remaining > 0 && (
          <progress aria-label="Search" value={progress.searched} max={progress.searched + progress.remaining} />
        )}
        <span role={state === 'searching' ? undefined : 'status'}>
          {isLive && <Status tone={error ? 'bad' : leftOut.length > 0 ? 'warn' : 'good'}>Live</Status>}{' '}
          {summary(progress, isFiltered)}
        </span>
        {state === 'searching' && (
          <button type="button" onClick={stop}>
            Stop
          </button>
        )}
        {state === 'stopped' && (
          <button type="button" onClick={more}>
            Continue
          </button>
        )}
        <div class="actions last">
          {chosen.length > 0 && (
            <Replay
              topic={topic}
              records={chosen}
              label={`Replay ${count(chosen.length)} selected`}
              style="quiet"
              onWritten={onReplayed}
            />
          )}
          {saved.length > 0 && (
            <button
              type="button"
              class="quiet"
              onClick={() => download(topic, saved, chosen.length > 0 ? 0 : records.length - saved.length)}
            >
              Download {count(saved.length)}
              {chosen.length > 0 ? ' selected' : saved.length < records.length && ' committed'}
            </button>
          )}
        </div>
      </div>
      <div class="records">
        <Table
          label="Records"
          first={Number.POSITIVE_INFINITY}
          rows={records}
          keyOf={placeOf}
          columns={[selection, ...columnsWith(headers, progress.columns)]}
          onRowClick={(record) => go(recordLink(record))}
          empty={state === 'done' ? emptyText(progress, isFiltered) : isLive && 'Waiting for records…'}
        />
      </div>
      {state === 'paused' && (
        <p class="more">
          <button type="button" onClick={more}>
            Show more
          </button>
        </p>
      )}
      {place !== undefined && (
        <RecordDrawer topic={topic} place={place} places={records.map(placeOf)} onWritten={searchAgain} />
      )}
    </>
  )
}

/**
 * Tracks which records the user has selected. Returns those records, and the table column that holds the selection
 * checkboxes. A record stays selected even if newly written records push it out of the displayed list. The selection is
 * cleared when the search changes.
 */
function useSelection(records: readonly ShownRecord[], search: string) {
  const [selected, setSelected] = useState<ReadonlyMap<string, ShownRecord>>(new Map())
  useEffect(() => setSelected(new Map()), [search])
  const select = (some: readonly ShownRecord[]) =>
    setSelected((last) => new Map([...last, ...some.map((record) => [placeOf(record), record] as const)]))
  const deselect = (some: readonly ShownRecord[]) => {
    const places = new Set(some.map(placeOf))
    setSelected((last) => new Map([...last].filter(([place]) => !places.has(place))))
  }
  const box = (label: string, some: readonly ShownRecord[]) => {
    const isOn = some.every((record) => selected.has(placeOf(record)))
    const flip = () => (isOn ? deselect(some) : select(some))
    return (
      <label>
        <input type="checkbox" aria-label={label} checked={isOn} onChange={flip} />
      </label>
    )
  }
  const cell = (record: ShownRecord) => box(`Select offset ${record.offset} of partition ${record.partition}`, [record])
  const column: Column<ShownRecord> = { name: 'Selection', style: 'select', head: box('Select all', records), cell }
  return { chosen: [...selected.values()], deselect, column }
}
