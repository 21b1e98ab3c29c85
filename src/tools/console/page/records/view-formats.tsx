// Lets the user read the keys or values of a topic in another format. The choice is kept in the URL.
import type { PlainFormat } from '../../../records/format-types.ts'
import { change, useAddress } from '../address.ts'

export const PLAIN_LABELS: Readonly<Record<PlainFormat, string>> = {
  text: 'text',
  json: 'JSON',
  bytes: 'bytes',
  int: 'int',
  long: 'long',
  double: 'double',
  uuid: 'UUID',
  msgpack: 'MessagePack',
}

export function useViewFormats() {
  const { keyFormat, valueFormat } = useAddress().query
  return { keyFormat, valueFormat }
}

export function FormatChoice({ part }: { part: 'key' | 'value' }) {
  const name = `${part}Format` as const
  const parts = part === 'key' ? 'Keys' : 'Values'
  return (
    <select
      class="format-choice"
      aria-label={`Format of ${part}s`}
      value={useViewFormats()[name] ?? ''}
      onChange={({ currentTarget }) => change({ [name]: currentTarget.value || undefined })}
    >
      <option value="">{parts}: auto</option>
      {Object.entries(PLAIN_LABELS).map(([format, label]) => (
        <option key={format} value={format}>
          {parts}: {label}
        </option>
      ))}
    </select>
  )
}
