import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { changedLink, go } from '../address.ts'
import { dateTime } from '../format.ts'
import { Input, numberOf, Select, useFormKey, valuesOf } from '../parts/fields.tsx'
import type { Criteria } from './search.ts'

const STARTS = { newest: 'Newest', oldest: 'Oldest', offset: 'From offset', time: 'From time' }
const FORM = 'search-records'

interface SearchFormProps {
  readonly criteria: Criteria
  readonly isLive: boolean
  /** The other choices of the view, which stand beside the field for the columns. */
  readonly children: ComponentChildren
  onSearch(): void
}

const fieldsOf = ({ from, at, partition, key, text, where, columns }: Omit<Criteria, 'headers'>) => [
  from,
  at,
  partition,
  key,
  text,
  where,
  columns,
]

/**
 * The search form. Submitting it stores the search criteria in the URL. The search then reads its criteria from the
 * URL.
 */
export function SearchForm(props: SearchFormProps) {
  const [key, onSubmit] = useFormKey(fieldsOf(props.criteria))
  return <Fields key={key} {...props} onSubmit={onSubmit} />
}

function Fields({
  criteria,
  isLive,
  children,
  onSearch,
  onSubmit,
}: SearchFormProps & { onSubmit(fields: object): void }) {
  const [from, setFrom] = useState(criteria.from)
  // On a phone, only the search for a text is shown at first, unless another field is in use.
  const { from: _from, text: _text, headers, isLatest, ...others } = criteria
  const isInUse = from !== 'newest' || headers.length > 0 || Object.values(others).some((one) => one !== undefined)
  const [isOpen, setOpen] = useState(isInUse)
  const at = from === criteria.from ? criteria.at : undefined
  const typedIn = (form: HTMLFormElement) => {
    const { offset, time, partition, key, text, where, columns } = valuesOf(form)
    const at = time === undefined ? numberOf(offset) : new Date(time).getTime()
    return { at, partition: numberOf(partition), key, text, where, columns }
  }
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const typed = typedIn(event.currentTarget as HTMLFormElement)
    onSubmit(fieldsOf({ ...typed, from }))
    go(changedLink({ ...typed, ...(from === 'newest' ? { from: undefined } : { from, live: undefined }) }))
    onSearch()
  }
  const flipLive = ({ currentTarget }: { currentTarget: HTMLButtonElement }) => {
    const start = { from: undefined, at: undefined, latest: undefined }
    go(changedLink({ ...typedIn(currentTarget.form!), ...start, live: isLive ? undefined : 1 }))
  }
  const localTime = dateTime(at ?? Date.now() - 3_600_000).replace(' ', 'T')
  return (
    <>
      <form id={FORM} class={`toolbar search ${isOpen ? '' : 'folded'}`} aria-label="Search records" onSubmit={submit}>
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
        <button type="button" role="switch" aria-checked={isLive} onClick={flipLive}>
          Live
        </button>
        <button type="button" class="quiet unfold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          Filters
        </button>
      </form>
      <div class="actions view-choices">
        <div class="field-choice">
          <Input label="Columns" name="columns" form={FORM} hint="type, data.cents" initial={criteria.columns} />
        </div>
        {children}
      </div>
    </>
  )
}
