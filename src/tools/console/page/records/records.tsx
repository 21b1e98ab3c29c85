import { useEffect, useState } from 'preact/hooks'
import type { ShownRecord, Topic } from '../../answers.ts'
import { change, go, useAddress } from '../address.ts'
import { count } from '../format.ts'
import { useCleanupPolicy } from '../parts/config-table.tsx'
import { numberOf } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { Status } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'
import { AllMatches } from './all-matches.tsx'
import { columnsWith, EmptyColumns, HeaderChoice, recordLink, useHeaderColumns } from './columns.tsx'
import { download } from './download.ts'
import { emptyText, Gaps, summary } from './outcome.tsx'
import { RecordDrawer } from './record.tsx'
import { Replay } from './replay.tsx'
import { type Criteria, isUncommitted, placeOf, stillIn, useSearch } from './search.ts'
import { SearchForm } from './search-form.tsx'
import { FormatChoice, useViewFormats } from './view-formats.tsx'

interface RecordsProps {
  readonly topic: Topic
  /** A counter that is incremented to run the same search again. */
  readonly round: number
  searchAgain(): void
}

function useCriteria(): { criteria: Criteria; isLive: boolean } {
  const { from = 'newest', at, partition, key, text, where, columns, live, latest } = useAddress().query
  const isLatest = latest !== undefined
  const view = { headers: useHeaderColumns(), columns, ...useViewFormats() }
  return {
    criteria: { isLatest, from, at: numberOf(at), partition: numberOf(partition), key, text, where, ...view },
    isLive: live !== undefined && from === 'newest' && !isLatest,
  }
}

export function Records({ topic, round, searchAgain }: RecordsProps) {
  const place = useAddress().query.record
  const { criteria, isLive } = useCriteria()
  const { from, at, partition, key, text, where, headers, isLatest } = criteria
  const { progress, scope, state: topicState, renew, more, stop } = useSearch(topic, criteria, isLive, round)
  const { records, state, error, leftOut } = progress
  const search = JSON.stringify([from, at, partition, key, text, where, isLatest, round])
  const { selected, deselect, column: selection } = useSelection(records, search)
  const [failed, setFailed] = useState<Failed | undefined>(undefined)
  const onOutdated = (outcome: string) => {
    setFailed({ search, outcome })
    renew()
  }
  const chosen = stillIn(topic, selected)
  const isPartial = state !== 'done' && !isLive
  const isReady = state !== 'failed' && (!isLatest || progress.latest?.remaining === 0)
  const isFiltered = [key, text, where].some((one) => one !== undefined)
  const onReplayed = (written: readonly ShownRecord[], isComplete: boolean) => {
    deselect(written)
    if (isComplete) searchAgain()
  }
  return (
    <>
      <SearchForm criteria={criteria} isLive={isLive} onSearch={searchAgain}>
        <LatestSwitch topic={topic.name} isOn={isLatest === true} />
        <FormatChoice part="key" />
        <FormatChoice part="value" />
        <HeaderChoice known={progress.headerNames} chosen={headers} />
      </SearchForm>
      {error && !error.isOutage && <Notice tone="bad">{error.message}</Notice>}
      <Outdated failed={failed} search={search} />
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
          {isReady && scope && (
            <AllMatches
              key={JSON.stringify([scope, round])}
              topic={topic}
              scope={scope}
              state={topicState}
              isOffered={isPartial}
              onStart={() => setFailed(undefined)}
              onOutdated={onOutdated}
            />
          )}
          {(chosen.length > 0 || !isPartial) && <Download topic={topic} records={records} chosen={chosen} />}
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
        <RecordDrawer
          topic={topic}
          place={place}
          state={topicState}
          places={records.map(placeOf)}
          onWritten={searchAgain}
        />
      )}
    </>
  )
}

/** A count or a download that has failed, since the topic no longer has the state that the search had found. */
interface Failed {
  readonly search: string
  readonly outcome: string
}

const Outdated = ({ failed, search }: { failed: Failed | undefined; search: string }) =>
  failed?.search === search ? (
    <Notice>{failed.outcome} The topic has changed since the search, so the list is new. Try again.</Notice>
  ) : null

function Download({ topic, records, chosen }: { topic: Topic } & Record<'records' | 'chosen', readonly ShownRecord[]>) {
  const saved = chosen.length > 0 ? chosen : records.filter((record) => !isUncommitted(record))
  const leftOut = chosen.length > 0 ? 0 : records.length - saved.length
  if (saved.length === 0) return null
  return (
    <button type="button" class="quiet" onClick={() => download(topic, saved, leftOut)}>
      Download {count(saved.length)}
      {chosen.length > 0 ? ' selected' : leftOut > 0 && ' committed'}
    </button>
  )
}

/** A user who may not read the configs of a topic gets the switch in any case. */
function LatestSwitch({ topic, isOn }: { topic: string; isOn: boolean }) {
  const { data, error } = useCleanupPolicy(topic)
  if (!isOn && !data?.includes('compact') && (!error || error.isOutage)) return null
  return (
    <button
      type="button"
      role="switch"
      aria-checked={isOn}
      onClick={() => change({ latest: isOn ? undefined : 1, live: undefined })}
    >
      Latest for each key
    </button>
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
  return { selected: [...selected.values()], deselect, column }
}
