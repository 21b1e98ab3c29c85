import { useEffect, useState } from 'preact/hooks'
import type { Data, ShownRecord } from '../../answers.ts'
import { change, link, withQuery } from '../address.ts'
import { topicPath, useLoad } from '../api.ts'
import { count, dateTime } from '../format.ts'
import { Dialog } from '../parts/dialog.tsx'
import { Facts, Notice, Show } from '../parts/layout.tsx'
import { Table } from '../parts/table.tsx'
import { contentOf } from './bytes.ts'
import { CutNote, DataLine, FullData } from './data.tsx'
import { download } from './download.ts'
import { EditAndProduce } from './produce.tsx'
import { Replay } from './replay.tsx'
import type { TopicRef } from './search.ts'
import { RecordTrace } from './trace.tsx'
import { useViewFormats } from './view-formats.tsx'
import { utcTime, zoneAt } from './zone.ts'

const TRANSACTIONS = {
  aborted: 'Its transaction was aborted: read_committed consumers skip this record.',
  unstable: 'A transaction at or before this record is still open: read_committed consumers wait for its end.',
}

const STEPS: Readonly<Record<string, number>> = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -1, ArrowDown: 1 }

interface RecordProps {
  readonly topic: TopicRef
  /** Partition and offset, such as 0:42. */
  readonly place: string
  /** The record is loaded anew when this state of the topic changes. */
  readonly state: string
  onWritten(): void
}

const close = () => change({ record: undefined })

/**
 * Shows one record in a side panel. The arrow keys move to the previous or next record in `places`, which holds the
 * partition and offset of each listed record.
 */
export function RecordDrawer({ places, ...props }: RecordProps & { places: readonly string[] }) {
  const at = places.indexOf(props.place)
  const neighbour = (step: number) => (at < 0 ? undefined : places[at + step])
  const move = (step: number) => neighbour(step) && change({ record: neighbour(step) })
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const step = STEPS[event.key]
      if (step === undefined || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return
      if (document.querySelector('dialog:not(.drawer)') || scrolls(event)) return
      event.preventDefault()
      move(step)
    }
    addEventListener('keydown', onKey)
    return () => removeEventListener('keydown', onKey)
  })
  const stepButton = (step: number, label: string) => (
    <button type="button" class="quiet" aria-disabled={neighbour(step) === undefined} onClick={() => move(step)}>
      {label}
    </button>
  )
  return (
    <Dialog title={`Record of ${props.topic.name}`} style="drawer" onClose={close}>
      {at >= 0 && places.length > 1 && (
        <nav class="steps" aria-label="Records of the list">
          {stepButton(-1, '← Previous')}
          <span class="muted">
            {count(at + 1)} of {count(places.length)}
          </span>
          {stepButton(1, 'Next →')}
        </nav>
      )}
      <WholeRecord key={props.place} {...props} />
    </Dialog>
  )
}

/**
 * Returns whether the pressed arrow key should scroll. That is the case if the focused element or the side panel
 * overflows in the direction of the arrow.
 */
function scrolls({ key, target }: KeyboardEvent): boolean {
  const isVertical = key === 'ArrowUp' || key === 'ArrowDown'
  return [(target as Element).closest('pre, .table'), document.querySelector('dialog.drawer')].some(
    (box) => box && (isVertical ? box.scrollHeight > box.clientHeight : box.scrollWidth > box.clientWidth),
  )
}

function WholeRecord({ topic, place, state, onWritten }: RecordProps) {
  const [wantsAll, setWantsAll] = useState(false)
  const path = topicPath(topic.name, '/record')
  const query = { place, topicId: topic.id, ...useViewFormats() }
  const options = { once: true, round: state, keepsLast: true }
  const first = useLoad<ShownRecord>(withQuery(path, query), options)
  const all = useLoad<ShownRecord>(wantsAll ? withQuery(path, { ...query, view: 'all' }) : null, options)
  const showAll = wantsAll ? undefined : () => setWantsAll(true)
  const done = () => {
    close()
    onWritten()
  }
  return (
    <Show loaded={all.data ? all : first}>
      {(record) => (
        <>
          <Facts
            facts={{
              Partition: record.partition,
              Offset: record.offset,
              [`Time, ${zoneAt(record.timestamp)}`]: dateTime(record.timestamp),
              ...(zoneAt(record.timestamp) !== 'UTC' && { 'Time, UTC': utcTime(record.timestamp) }),
            }}
          />
          {record.transaction !== null && record.transaction !== 'committed' && (
            <Notice>{TRANSACTIONS[record.transaction]} A download or a replay makes it an ordinary record.</Notice>
          )}
          <div class="actions">
            <Replay topic={topic} records={[record]} label="Replay" onWritten={(_, isDone) => isDone && done()} />
            <EditAndProduce topic={topic} place={place} onDone={done} />
            <button type="button" onClick={() => download(topic, [record])}>
              Download
            </button>
          </div>
          {all.error && <Notice tone="bad">{all.error.message}</Notice>}
          <FullData name="Key" data={record.key} showAll={showAll} />
          <FullData name="Value" data={record.value} showAll={showAll} />
          {record.headerCount > 0 && <Headers {...record} showAll={showAll} />}
          <RecordTrace topic={topic.name} place={place} hasKey={record.key !== null} />
        </>
      )}
    </Show>
  )
}

type ShowAll = { readonly showAll: (() => void) | undefined }

const Headers = ({ headers, headerCount, showAll }: ShownRecord & ShowAll) => (
  <section class="headers">
    <h3>
      Headers {headers.length < headerCount && <small>{`the first ${headers.length} of ${count(headerCount)}`}</small>}
      {headers.length < headerCount && showAll && (
        <button type="button" class="quiet" onClick={showAll}>
          Show more
        </button>
      )}
    </h3>
    <Table
      label="Headers"
      rows={headers}
      keyOf={(header) => headers.indexOf(header)}
      columns={[
        { name: 'Name', style: 'mono wrap', cell: ({ key }) => key },
        { name: 'Value', style: 'mono wrap', cell: ({ value }) => <HeaderValue data={value} showAll={showAll} /> },
        { name: 'Search', style: 'unnamed number', cell: (header) => <HeaderTrace header={header} /> },
      ]}
    />
  </section>
)

/** Links to the records of all topics that have the same header, if its value is text or a number. */
function HeaderTrace({ header: { key, value } }: { header: ShownRecord['headers'][number] }) {
  const content = value && contentOf(value)
  const text = content?.isBinary ? content.integer?.toString() : content?.text
  if (text === undefined || content?.isCut) return null
  return (
    <a href={link('trace', { header: key, value: text })} aria-label={`Trace header ${key}`}>
      Trace
    </a>
  )
}

const HeaderValue = ({ data, showAll }: { data: Data | null } & ShowAll) => (
  <>
    <DataLine data={data} />
    {data && contentOf(data).isCut && <CutNote bytes={data.bytes} showAll={showAll} />}
  </>
)
