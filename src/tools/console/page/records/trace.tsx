// Shows what has happened to the records of a search: who wrote each, and where each group stands.
import { useEffect, useState } from 'preact/hooks'
import type { Trace } from '../../answers.ts'
import { clientLink, groupLink, link, type Query, topicLink, withQuery } from '../address.ts'
import { useLoad } from '../api.ts'
import { count, counted, time } from '../format.ts'
import { Empty, Notice, Show, Unchecked } from '../parts/layout.tsx'
import { named, Status } from '../parts/status.tsx'
import { DataLine } from './data.tsx'
import { placeOf } from './search.ts'

/** A user who steps through a list should not start a search of all topics with each record. */
const DRAWER = { delayMs: 300, searchMs: 1500 }
const LONG_SEARCH_MS = 30_000

const TONES = { committed: 'good', received: 'warn', waiting: 'idle', skipped: 'bad' } as const

export function RecordTrace({ topic, place, hasKey }: { topic: string; place: string; hasKey: boolean }) {
  const [isDue, setDue] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => setDue(true), DRAWER.delayMs)
    return () => clearTimeout(timer)
  }, [])
  return (
    <section>
      <div class="heading">
        <h3>
          Trace{' '}
          <small>{hasKey ? 'the records with this key in all topics' : 'this record alone, since it has no key'}</small>
        </h3>
        <a href={link('trace', { topic, place })}>Open as a page</a>
      </div>
      {isDue && <TraceResult wanted={{ topic, place }} firstMs={DRAWER.searchMs} />}
    </section>
  )
}

export function TraceResult({ wanted, firstMs }: { wanted: Query; firstMs?: number }) {
  const [maxMs, setMaxMs] = useState(firstMs)
  const loaded = useLoad<Trace>(withQuery('trace', { ...wanted, maxMs }), { once: true })
  if (!loaded.data && !loaded.error)
    return (
      <p class="muted" role="status">
        <progress aria-label="Search" /> Searching…
      </p>
    )
  return (
    <Show loaded={loaded}>
      {({ records, searched, remaining, unread, unknown, removed }) => (
        <>
          {unread.length > 0 && <Notice>{unread.join(' ')}</Notice>}
          {records.length === 0 ? (
            <Empty>
              {unread.length > 0 ? 'No record matches in the part that was searched.' : 'No record matches.'} {removed}{' '}
              {wanted.key && <a href={link('trace', { text: wanted.key })}>Search values and headers too</a>}
            </Empty>
          ) : (
            <ol class="trace card" aria-label="Trace, the oldest record first">
              {records.map((record) => (
                <Step
                  key={`${record.topic} ${placeOf(record)}`}
                  record={record}
                  isOrigin={record.topic === wanted.topic && placeOf(record) === wanted.place}
                />
              ))}
            </ol>
          )}
          <p class="spread muted">
            <span role="status">
              {counted(records.length, 'record')} in {remaining > 0 && `${count(searched)} of `}
              {counted(searched + remaining, 'offset')}
            </span>
            {remaining > 0 && maxMs !== LONG_SEARCH_MS && (
              <button type="button" onClick={() => setMaxMs(LONG_SEARCH_MS)}>
                Search for up to {LONG_SEARCH_MS / 1000} seconds
              </button>
            )}
          </p>
          <Unchecked unchecked={unknown} />
        </>
      )}
    </Show>
  )
}

function Step({ record, isOrigin }: { record: Trace['records'][number]; isOrigin: boolean }) {
  const { topic, partition, offset, atMs, writer, writerNote, groups, readers, transaction } = record
  return (
    <li aria-current={isOrigin || undefined}>
      <p>
        <time>{time(atMs)}</time>{' '}
        <a href={topicLink(topic, { record: placeOf(record) })}>
          <strong>
            {topic}-{partition}
          </strong>
          , offset {offset}
        </a>{' '}
        {writer ? (
          <span title={writer.host}>
            from <a href={clientLink(writer.clientId)}>{named(writer.clientId)}</a>
          </span>
        ) : (
          <span class="muted" title={writerNote ?? undefined}>
            writer unknown
          </span>
        )}{' '}
        {transaction === 'aborted' && <span class="tag bad">aborted</span>}
        {transaction === 'unstable' && <span class="tag warn">not yet stable</span>}
      </p>
      <code>
        <DataLine data={record.value} absent="tombstone" />
      </code>
      <ul>
        {groups.map(({ groupId, state, note, isUncertain }) => (
          <li key={groupId}>
            <Status tone={isUncertain && state === 'committed' ? 'idle' : TONES[state]}>
              <a href={groupLink(groupId)}>{named(groupId)}</a>: {state}
            </Status>
            {note && <span class="muted"> ({note})</span>}
          </li>
        ))}
        {readers.map((clientId) => (
          <li key={`client ${clientId}`}>
            <Status tone="idle">
              client <a href={clientLink(clientId)}>{named(clientId)}</a>: received
            </Status>
          </li>
        ))}
        {groups.length === 0 && <li class="muted">no group is known to read this topic</li>}
      </ul>
    </li>
  )
}
