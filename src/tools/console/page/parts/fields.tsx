// Form field components. Each keeps its own state, so that reloading a page's data does not undo what the user types.
import { useRef, useState } from 'preact/hooks'

/** The values of a form's fields, by field name. Empty fields are left out. */
export type Values = Readonly<Record<string, string | undefined>>

export const valuesOf = (form: HTMLFormElement): Values =>
  Object.fromEntries([...new FormData(form)].flatMap(([name, value]) => (value === '' ? [] : [[name, String(value)]])))

export const numberOf = (text: string | undefined): number | undefined => (text ? Number(text) : undefined)

/**
 * Returns a key for a form whose fields are kept in the URL, and a function to call with the fields that it submits. The
 * key changes only if the URL changes in another way. So a link or Back fills the form anew, and Enter keeps the focus.
 */
export function useFormKey(fields: object): [key: number, onSubmit: (fields: object) => void] {
  const now = JSON.stringify(fields)
  const state = useRef({ key: 0, shown: now, submitted: '' }).current
  if (now !== state.shown)
    Object.assign(state, { key: state.key + Number(now !== state.submitted), shown: now, submitted: '' })
  return [state.key, (submitted) => Object.assign(state, { submitted: JSON.stringify(submitted) })]
}

interface FieldProps {
  readonly label: string
  readonly name: string
  readonly initial?: string | number | null | undefined
  onChange?(value: string): void
}

interface InputProps extends FieldProps {
  readonly type?: 'text' | 'number' | 'password' | 'search' | 'datetime-local'
  /** The text, if the caller keeps it in place of the field. */
  readonly text?: string
  readonly hint?: string
  readonly required?: boolean
  readonly min?: number
  readonly step?: string
  /** The id of its form, if it stands outside of it. */
  readonly form?: string
  /** Turns the field into a text area with this number of lines. */
  readonly rows?: number
}

export function Input({ label, initial, text, hint, onChange, rows, type = 'text', ...rest }: InputProps) {
  const [value, setValue] = useState(String(initial ?? ''))
  const onInput = ({ currentTarget }: Event) => {
    const typed = (currentTarget as HTMLInputElement).value
    setValue(typed)
    onChange?.(typed)
  }
  const common = { ...rest, value: text ?? value, onInput, placeholder: hint, spellcheck: false, autocomplete: 'off' }
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the control is inside
    <label class={`field ${type}`}>
      <span>{label}</span>
      {rows ? <textarea rows={rows} {...common} /> : <input type={type as 'text'} {...common} />}
    </label>
  )
}

/** A drop-down field. `options` is either a list of values, or an object that maps each value to its label. */
export function Select(props: FieldProps & { options: readonly string[] | Readonly<Record<string, string>> }) {
  const { label, name, initial, options, onChange } = props
  const pairs = Array.isArray(options) ? options.map((each) => [each, each]) : Object.entries(options)
  const [value, setValue] = useState(String(initial ?? pairs[0]?.[0]))
  const choose = (chosen: string) => {
    setValue(chosen)
    onChange?.(chosen)
  }
  return (
    <label class="field">
      <span>{label}</span>
      <select name={name} value={value} onChange={({ currentTarget }) => choose(currentTarget.value)}>
        {pairs.map(([each, text]) => (
          <option key={each} value={each}>
            {text}
          </option>
        ))}
      </select>
    </label>
  )
}

export const Checkbox = ({ label, name }: FieldProps) => (
  <label class="check">
    <input type="checkbox" name={name} />
    {label}
  </label>
)

/**
 * Parses text that has one `name=value` pair on each line. If a line has no equals sign, this function throws an error
 * that quotes the line.
 */
export function pairsOf(text = ''): { key: string; value: string }[] {
  const lines = text.split(/\r?\n/).filter((line) => line.trim() !== '')
  return lines.map((line) => {
    const equals = line.indexOf('=')
    if (equals < 0) throw new Error(`${line}: write it as name=value.`)
    return { key: line.slice(0, equals).trim(), value: line.slice(equals + 1).trim() }
  })
}
