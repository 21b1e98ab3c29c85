import { Notice } from '../parts/layout.tsx'

/** Names the fields that no record has, since they may be misspelt. `which` describes the records, such as "listed". */
export function AbsentFields({ fields, which }: { fields: readonly string[]; which: string }) {
  if (fields.length === 0) return null
  // These prefixes name parts of the record, but the value may have fields of the same names.
  const [prefixed, part] = fields.map((field) => /^(header|key)[.[].*/s.exec(field)).find(Boolean) ?? []
  return (
    <Notice>
      None of the {which} records has the field {fields.join(' or ')}.
      {prefixed &&
        ` The name ${prefixed} looks in the record's ${part === 'key' ? 'key' : 'headers'}. For a field of its value, write value.${prefixed}.`}
    </Notice>
  )
}
