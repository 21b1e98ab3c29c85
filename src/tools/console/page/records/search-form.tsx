import { useState } from 'preact/hooks'
import { change, changedLink, go } from '../address.ts'
import { dateTime } from '../format.ts'
import { Input, Select, valuesOf } from '../parts/fields.tsx'
import type { Criteria } from './search.ts'

const STARTS = { newest: 'Newest', oldest: 'Oldest', offset: 'From offset', time: 'From time' }

interface SearchFormProps {
  readonly criteria: Criteria
  readonly isLive: boolean
  onSearch(): void
}

/**
 * The search form. Submitting it stores the search criteria in the URL. The search then reads its criteria from the
 * URL.
 */
export function SearchForm({ criteria, isLive, onSearch }: SearchFormProps) {
  const [from, setFrom] = useState(criteria.from)
  // On a phone, only the search for a text is shown at first, unless another field is in use.
  const { from: _from, text: _text, headers, ...others } = criteria
  const isInUse = from !== 'newest' || headers.length > 0 || Object.values(others).some((one) => one !== undefined)
  const [isOpen, setOpen] = useState(isInUse)
  const at = from === criteria.from ? criteria.at : undefined
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const { offset, time, partition, key, text, where } = valuesOf(event.currentTarget as HTMLFormElement)
    const start = from === 'newest' ? { from: undefined } : { from, live: undefined }
    const startAt = time === undefined ? offset : new Date(time).getTime()
    go(changedLink({ ...start, at: startAt, partition, key, text, where }))
    onSearch()
  }
  const localTime = dateTime(at ?? Date.now() - 3_600_000).replace(' ', 'T')
  return (
    <form class={`toolbar search ${isOpen ? '' : 'folded'}`} aria-label="Search records" onSubmit={submit}>
      <Select label="Start" name="from" options={STARTS} initial={from} onChange={setFrom} />
      {from === 'offset' && <Input label="Offset" name="offset" type="number" min={0} initial={at} required />}
      {from === 'time' && (
        <Input
          label="Local time"
          name="time"
          type="datetime-local"
          step="1"
          initial={localTime.slice(0, 19)}
          required
        />
      )}
      <Input label="Partition" name="partition" type="number" min={0} hint="all" initial={criteria.partition} />
      <Input label="Key is" name="key" initial={criteria.key} />
      <Input label="Contains" name="text" type="search" hint="in key, value or headers" initial={criteria.text} />
      <Input label="Where" name="where" type="search" hint="status = PAID and cents > 100" initial={criteria.where} />
      <button type="submit">Search</button>
      <button
        type="button"
        role="switch"
        aria-checked={isLive}
        onClick={() => change({ live: isLive ? undefined : 1, from: undefined, at: undefined })}
      >
        Live
      </button>
      <button type="button" class="quiet unfold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Filters
      </button>
    </form>
  )
}
