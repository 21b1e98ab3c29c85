import { useState } from 'preact/hooks'
import type { Group, ShownRecord, Topic } from '../../answers.ts'
import { change, topicLink } from '../address.ts'
import { call, topicPath, useAbout, useLoad } from '../api.ts'
import { count, counted, ranges, time } from '../format.ts'
import { ActionDialog } from '../parts/action.tsx'
import { Notice } from '../parts/layout.tsx'
import { type Column, Table } from '../parts/table.tsx'
import { DataLine } from '../records/data.tsx'
import { Gaps } from '../records/outcome.tsx'
import { placeOf, useSearch } from '../records/search.ts'
import { MembersNotice } from './group-reset.tsx'

/** librdkafka commits a record when it hands it out, so the record at which a handler fails may lie before the commit. */
const BEFORE = 3
const FIRST_ROWS = 10

/**
 * A dialog that moves a group past a record. No broker knows at which record a consumer fails, so the user chooses it.
 *
 * @param place the partition and the offset at which the user has seen the group, such as `orders:0:42`
 */
export function SkipRecord({ group, place }: { group: Group; place: string }) {
  const [name = '', index, seen] = place.split(':')
  const partition = Number(index)
  const now = group.partitions.find((one) => one.topic === name && one.partition === partition)?.committed ?? null
  const [committed] = useState(now)
  const position = seen === undefined ? committed : Number(seen)
  const { data: topic, error } = useLoad<Topic>(topicPath(name), { once: true })
  const at = Math.max(0, Math.min(position ?? 0, committed ?? Number.POSITIVE_INFINITY) - BEFORE)
  const search = useSearch(topic, { from: 'offset', at, partition, headers: [] }, false, 0)
  const [chosen, choose] = useState<number | undefined>(undefined)
  const next = committed ?? Math.min(position ?? 0, chosen ?? Number.POSITIVE_INFINITY)
  const dropped = search.progress.records.flatMap(({ offset }) =>
    chosen !== undefined && offset >= next && offset <= chosen ? offset : [],
  )
  const hasMovedOn = now !== null && now > Math.min(position ?? -1, committed ?? Number.POSITIVE_INFINITY)
  const run = async () => {
    const offsets = [{ topic: name, partition, offset: chosen! + 1, was: { topicId: topic!.id, committed } }]
    await call('POST', 'group/offsets', { id: group.id, offsets })
    return `Group ${group.id} skips ${offsetsText(dropped)} of ${name}-${partition}.`
  }
  if (useAbout().isReadOnly) return null
  return (
    <ActionDialog
      title={`Skip a record of ${name}-${partition} for ${group.id}`}
      confirm={dropped.length > 1 ? `Skip ${counted(dropped.length, 'record')}` : 'Skip this record'}
      isWide
      isBlocked={hasMovedOn || dropped.length === 0}
      run={run}
      onClose={() => change({ skip: undefined })}
    >
      {hasMovedOn ? (
        <Notice>Already skipped or consumed: the group has moved on to offset {count(now)}.</Notice>
      ) : (
        <>
          <MembersNotice members={group.members} action="skip a record" />
          <p>
            {committed === null
              ? 'The group has no commit here.'
              : `The group has committed offset ${count(committed)}.`}{' '}
            Its consumer may fail at an earlier or a later record, so choose the record that its log names.
          </p>
          {error ? (
            <Notice tone="bad">{error.message}</Notice>
          ) : (
            <Candidates {...search} choice={{ topic: name, committed, chosen, dropped, choose }} />
          )}
          {chosen !== undefined && <Effect committed={committed} chosen={chosen} dropped={dropped} />}
        </>
      )}
    </ActionDialog>
  )
}

function Candidates({ progress, more, choice }: ReturnType<typeof useSearch> & { choice: Choosing }) {
  const [shown, setShown] = useState(FIRST_ROWS)
  const { records, state, error } = progress
  const showLater = () => {
    setShown(2 * shown)
    if (state === 'paused' && 2 * shown > records.length) more()
  }
  return (
    <>
      {error && <Notice tone="bad">{error.message}</Notice>}
      <Gaps {...progress} />
      <div class="records choice">
        <Table
          label="Records around the commit"
          rows={records.slice(0, shown)}
          first={Number.POSITIVE_INFINITY}
          keyOf={placeOf}
          columns={columnsOf(choice)}
          onRowClick={({ offset }) => choice.choose(offset)}
          empty={state === 'done' ? 'No record waits in this partition.' : state === 'searching' && 'Loading…'}
        />
      </div>
      {(records.length > shown || state === 'paused') && (
        <p class="more">
          <button type="button" onClick={showLater}>
            Show later records
          </button>
        </p>
      )}
    </>
  )
}

const offsetsText = (offsets: readonly number[]): string =>
  `offset${offsets.length === 1 ? '' : 's'} ${ranges(offsets)}`

interface Choice {
  readonly committed: number | null
  readonly chosen: number | undefined
  readonly dropped: readonly number[]
}

type Choosing = Choice & { readonly topic: string; choose(offset: number): void }

const Effect = ({ committed, chosen, dropped }: Choice) => (
  <Notice>
    {dropped.length === 0
      ? 'The group has already committed this record, so there is nothing to skip. Restart its consumer, which then continues at the commit.'
      : `The group continues at offset ${count(chosen! + 1)}, and will never get ${offsetsText(dropped)}${committed === null ? ', or any earlier record' : ''}. No record is deleted.`}
  </Notice>
)

function columnsOf(choice: Choosing): Column<ShownRecord>[] {
  const { topic, committed, chosen, dropped, choose } = choice
  const tagOf = ({ offset }: ShownRecord) =>
    dropped.includes(offset) ? (
      <span class="tag bad">skipped</span>
    ) : (
      offset < (committed ?? 0) && <span class="tag">committed</span>
    )
  return [
    {
      name: 'Choice',
      style: 'select unnamed',
      cell: ({ offset }) => (
        <label>
          <input
            type="radio"
            name="offset"
            aria-label={`Offset ${offset}`}
            checked={offset === chosen}
            onChange={() => choose(offset)}
          />
        </label>
      ),
    },
    {
      name: 'Offset',
      style: 'number offset',
      cell: (record) => (
        <a
          href={topicLink(topic, { record: placeOf(record) })}
          target="_blank"
          rel="noopener"
          title={time(record.timestamp)}
        >
          {record.offset}
        </a>
      ),
    },
    { name: 'State', style: 'unnamed', cell: tagOf },
    { name: 'Key', style: 'mono key', cell: ({ key }) => <DataLine data={key} /> },
    {
      name: 'Value',
      style: 'mono fill',
      cell: ({ value, transaction }) => (
        <div class="line">
          {transaction === 'aborted' && <span class="tag bad">aborted</span>}
          <DataLine data={value} absent="tombstone" />
        </div>
      ),
    },
  ]
}
