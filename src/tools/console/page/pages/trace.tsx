import { useState } from 'preact/hooks'
import { go, link, topicLink, useAddress } from '../address.ts'
import { Input, Select, valuesOf } from '../parts/fields.tsx'
import { Empty, Heading } from '../parts/layout.tsx'
import { TraceResult } from '../records/trace.tsx'

export function TracePage() {
  const { key, header, value, topic, place } = useAddress().query
  const wanted = { key, header, value, topic, place }
  const search = JSON.stringify(wanted)
  const [round, setRound] = useState(0)
  return (
    <>
      <Heading title="Trace" />
      <TraceForm key={search} wanted={wanted} onSearch={() => setRound(round + 1)} />
      {topic !== undefined && (
        <p class="sentence muted">
          The records with the key of{' '}
          <a href={topicLink(topic, { record: place })}>
            {topic}-{place?.replace(':', ', offset ')}
          </a>
          .
        </p>
      )}
      {(key ?? header ?? topic) === undefined ? (
        <Empty>Search all topics for a key or a header, to see who wrote each record and which groups have it.</Empty>
      ) : (
        <TraceResult key={search + round} wanted={wanted} />
      )}
    </>
  )
}

function TraceForm({ wanted, onSearch }: { wanted: Record<string, string | undefined>; onSearch(): void }) {
  const [by, setBy] = useState(wanted.header === undefined ? 'key' : 'header')
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const { key, header, value } = valuesOf(event.currentTarget as HTMLFormElement)
    // A new address starts its search by itself.
    if (key === wanted.key && header === wanted.header && value === wanted.value) onSearch()
    else go(link('trace', { key, header, value }))
  }
  return (
    <form class="toolbar search" aria-label="Search all topics" onSubmit={submit}>
      <Select label="By" name="by" options={{ key: 'Key', header: 'Header' }} initial={by} onChange={setBy} />
      {by === 'key' ? (
        <Input key="key" label="Key is" name="key" type="search" hint="order-14" initial={wanted.key} required />
      ) : (
        <>
          <Input label="Header name" name="header" hint="trace-id" initial={wanted.header} required />
          <Input label="Value is" name="value" type="search" initial={wanted.value} />
        </>
      )}
      <button type="submit">Search</button>
    </form>
  )
}
