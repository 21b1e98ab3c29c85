import { useState } from 'preact/hooks'
import type { Journal } from '../../answers.ts'
import { change, useAddress, withQuery } from '../address.ts'
import { useLoad } from '../api.ts'
import { clockTime, count } from '../format.ts'
import { Empty, Section, Show, Unchecked } from '../parts/layout.tsx'

const KINDS = { all: 'All', changes: 'Without records and commits', refusals: 'Refusals' }
const LIMITS = [50, 200, 1000]

const TONES: Readonly<Record<string, string>> = {
  wrote: 'own',
  assigned: 'good',
  departed: 'warn',
  gap: 'warn',
  refused: 'bad',
}

/** Shows the newest events that fit the filter of the page. */
export function JournalSection() {
  const { q, kinds = 'all' } = useAddress().query
  const [limit, setLimit] = useState(LIMITS[0]!)
  const [isLive, setLive] = useState(true)
  const loaded = useLoad<Journal>(withQuery('journal', { q, kinds, limit }), { once: !isLive, keepsLast: true })
  const nextLimit = LIMITS.find((each) => each > limit)
  const actions = (
    <>
      <div class="segments">
        {Object.entries(KINDS).map(([name, label]) => (
          <button
            key={name}
            type="button"
            aria-pressed={name === kinds}
            onClick={() => change({ kinds: name === 'all' ? undefined : name })}
          >
            {label}
          </button>
        ))}
      </div>
      <button type="button" role="switch" aria-checked={isLive} onClick={() => setLive(!isLive)}>
        Live
      </button>
    </>
  )
  return (
    <Section title="Journal" actions={actions}>
      <Show loaded={loaded}>
        {({ events, hasMore, sinceMs, unchecked }) => (
          <>
            <Unchecked unchecked={unchecked} />
            {events.length === 0 && unchecked.length === 0 && <Empty>No recent event fits the filter.</Empty>}
            {events.length > 0 && (
              <ol class="journal card" aria-label="Events, the newest first">
                {events.map(({ atMs, kind, text }, at) => (
                  <li key={at} class={TONES[kind]}>
                    <time>{clockTime(atMs)}</time>
                    <span class="status">
                      <bdi>{text}</bdi>
                    </span>
                  </li>
                ))}
              </ol>
            )}
            {!hasMore && sinceMs !== null && (
              <p class="more">All brokers have kept a journal since {clockTime(sinceMs)}.</p>
            )}
            {hasMore && (
              <p class="more">
                Older events are left out.
                {events.length === limit && nextLimit ? (
                  <button type="button" onClick={() => setLimit(nextLimit)}>
                    Show {count(nextLimit)}
                  </button>
                ) : (
                  <span>
                    <code>odradek watch</code> has more.
                  </span>
                )}
              </p>
            )}
          </>
        )}
      </Show>
    </Section>
  )
}
