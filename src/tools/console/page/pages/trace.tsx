import { useState } from 'preact/hooks'
import { go, link, topicLink, useAddress } from '../address.ts'
import { Input, Select, useFormKey, valuesOf } from '../parts/fields.tsx'
import { Empty, Heading } from '../parts/layout.tsx'
import { TraceResult } from '../records/trace.tsx'

const WAYS = { key: 'Key', header: 'Header', text: 'Text', where: 'Field' }
const INPUTS: Record<string, { label: string; hint: string }> = {
  key: { label: 'Key is', hint: 'order-14' },
  text: { label: 'Contains', hint: 'order-14' },
  where: { label: 'Where', hint: 'orderId = order-14' },
}

export function TracePage() {
  const { key, header, value, text, where, topic, place } = useAddress().query
  const wanted = { key, header, value, text, where, topic, place }
  const search = JSON.stringify(wanted)
  const [formKey, onSubmit] = useFormKey(wanted)
  const [round, setRound] = useState(0)
  return (
    <>
      <Heading title="Trace" />
      <TraceForm key={formKey} wanted={wanted} onSubmit={onSubmit} onSearch={() => setRound(round + 1)} />
      {topic !== undefined && (
        <p class="sentence muted">
          The records with the key of{' '}
          <a href={topicLink(topic, { record: place })}>
            {topic}-{place?.replace(':', ', offset ')}
          </a>
          .
        </p>
      )}
      {(key ?? header ?? text ?? where ?? topic) === undefined ? (
        <Empty>
          Search all topics for a key, a header, a text or a field, to see who wrote each record and which groups have
          it.
        </Empty>
      ) : (
        <TraceResult key={search + round} wanted={wanted} />
      )}
    </>
  )
}

interface TraceFormProps {
  readonly wanted: Record<string, string | undefined>
  onSubmit(fields: object): void
  onSearch(): void
}

function TraceForm({ wanted, onSubmit, onSearch }: TraceFormProps) {
  const [by, setBy] = useState(Object.keys(WAYS).find((name) => wanted[name] !== undefined) ?? 'key')
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const { key, header, value, text, where } = valuesOf(event.currentTarget as HTMLFormElement)
    const given = { key, header, value, text, where }
    onSubmit(given)
    // A new address starts its search by itself.
    if (Object.entries(given).every(([name, one]) => one === wanted[name])) onSearch()
    else go(link('trace', given))
  }
  return (
    <form class="toolbar search" aria-label="Search all topics" onSubmit={submit}>
      <Select label="By" name="by" options={WAYS} initial={by} onChange={setBy} />
      {by !== 'header' ? (
        <Input key={by} {...INPUTS[by]!} name={by} type="search" initial={wanted[by]} required />
      ) : (
        <>
          <Input label="Header name" name="header" hint="traceparent" initial={wanted.header} required />
          <Input label="Value is" name="value" type="search" hint="any" initial={wanted.value} />
        </>
      )}
      <button type="submit">Search</button>
    </form>
  )
}
