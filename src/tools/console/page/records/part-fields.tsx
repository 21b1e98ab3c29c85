// The fields of the produce dialog for a key or a value: its text, its format, and the version and message of a schema.
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Example, Proposal, Subject } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { topicPath, useLoad } from '../api.ts'
import { Input, numberOf, Select } from '../parts/fields.tsx'
import { indentedText } from '../parts/json.ts'
import { Notice } from '../parts/layout.tsx'
import { type DraftPart, type Encoding, formatOf, isRaw, type Part, proposed, subjectIn } from './draft.ts'
import { PLAIN_LABELS } from './view-formats.tsx'

const { text: _text, bytes: _bytes, ...ENCODED } = PLAIN_LABELS

/** The field of a value grows with its text. */
const VALUE_ROWS = { least: 8, most: 24 }

interface PartFieldsProps {
  readonly part: Part
  readonly topic: string
  readonly subjects: readonly string[]
  readonly proposal: Proposal | undefined
  readonly first: DraftPart
  onChange?(part: DraftPart): void
}

function formatsOf({ subjects, proposal, first }: PartFieldsProps, chosen: string): Record<string, string> {
  const file = first.original?.decoded?.file ?? proposal?.file
  const listed = new Set([proposal?.subject ?? [], subjectIn(chosen) ?? [], subjects].flat())
  return {
    text: 'Text, not encoded',
    base64: 'Bytes in Base64',
    ...((file || chosen === 'file') && { file: `Schema of ${file ?? 'a file'}` }),
    ...ENCODED,
    ...Object.fromEntries([...listed].map((each) => [formatOf(each), `Schema of ${each}`])),
  }
}

/** Until the user touches the text, it is an example of the chosen format. An emptied field stays empty. */
export function PartFields(props: PartFieldsProps) {
  const { part, topic, proposal, first, onChange } = props
  const [encoding, setEncoding] = useState<Encoding>(first)
  const [typed, setTyped] = useState(first.text)
  const shownExample = useRef<string | undefined>(undefined)
  const isTyped = useRef(first.text !== '' || first.original !== undefined)
  const { format, version, message } = encoding
  const subject = subjectIn(format)
  const query = { part, ...(subject ? { subject } : { format }), version: numberOf(version), message: message || null }
  const path = topic === '' || isRaw(format) ? null : withQuery(topicPath(topic, '/example'), query)
  const { data } = useLoad<Example>(path, { once: true })
  // Decided in the same render that replaces the field, or the example could replace what was typed in between.
  if (!isTyped.current) shownExample.current = data?.json ? indentedText(data.json) : undefined
  const example = shownExample.current
  const now = isTyped.current ? typed : (example ?? typed)
  useLayoutEffect(() => onChange?.({ format, version, message, text: now }), [encoding, now])
  const presetOf = (chosen: string): Encoding =>
    [first, proposed(proposal)].find((one) => one.format === chosen) ?? { format: chosen, version: '', message: '' }
  const name = part === 'key' ? 'Key' : 'Value'
  const text = example ?? first.text
  const lines = text.split('\n').length
  const rows =
    part === 'key'
      ? Math.min(4, lines)
      : Math.max(VALUE_ROWS.least, Math.min(VALUE_ROWS.most, lines + (text.length >> 7)))
  return (
    <div class="part">
      <Input
        label={name}
        name={part}
        {...(rows > 1 && { rows })}
        hint={part === 'key' || first.original === null ? 'null' : ''}
        text={now}
        onChange={(input) => {
          isTyped.current = true
          setTyped(input)
        }}
      />
      <Select
        label={`${name} format`}
        name={`${part}Format`}
        options={formatsOf(props, format)}
        initial={format}
        onChange={(chosen) => setEncoding(presetOf(chosen))}
      />
      <SchemaChoices
        key={format}
        {...{ part, name, encoding }}
        preset={presetOf(format)}
        messages={data?.messages}
        onChange={setEncoding}
      />
      {format === 'text' && <PlainTextNotice part={part} proposal={proposal} />}
    </div>
  )
}

function PlainTextNotice({ part, proposal }: Pick<PartFieldsProps, 'part' | 'proposal'>) {
  if (!proposal?.format || ['text', 'json', 'bytes'].includes(proposal.format)) return null
  const { subject, file, format } = proposal
  return (
    <Notice>
      This topic has the {subject ? `subject ${subject}` : `format ${file ?? format}`}. Consumers that use it cannot
      decode a {part} that is plain text.
    </Notice>
  )
}

interface SchemaChoicesProps {
  readonly part: Part
  readonly name: string
  readonly encoding: Encoding
  readonly preset: Encoding
  /** Undefined while they are loading. */
  readonly messages: readonly string[] | undefined
  onChange(encoding: Encoding): void
}

/** A preset choice is offered before the others have loaded, so that the form always has it. */
function SchemaChoices({ part, name, encoding, preset, messages: loaded, onChange }: SchemaChoicesProps) {
  const { format, version, message } = encoding
  const subject = subjectIn(format)
  const { data } = useLoad<Subject>(subject ? withQuery('subject', { name: subject }) : null, { once: true })
  const last = useRef<readonly string[]>([])
  last.current = loaded ?? last.current
  const messages = last.current
  const versions = [...new Set([...(data?.versions.map(String) ?? []), ...(version ? [version] : [])])]
  const isPreset = (full: string, at: number) =>
    preset.message === '' ? at === 0 : `.${full}`.endsWith(`.${preset.message}`)
  const presetAt = messages.includes(preset.message) ? messages.indexOf(preset.message) : messages.findIndex(isPreset)
  const options = Object.fromEntries(messages.map((full, at) => [at === presetAt ? preset.message : full, full]))
  const hasVersions = versions.length > 1 || version !== ''
  const hasMessages = messages.length > 1 || message !== ''
  if (!hasVersions && !hasMessages) return null
  return (
    <div class="row">
      {hasMessages && (
        <Select
          label={`${name} message`}
          name={`${part}Message`}
          options={message in options ? options : { [message]: message, ...options }}
          initial={message}
          onChange={(chosen) => onChange({ ...encoding, message: chosen })}
        />
      )}
      {hasVersions && (
        <Select
          label={`${name} schema version`}
          name={`${part}Version`}
          options={{ ...Object.fromEntries(versions.map((each) => [each, each])), '': 'Latest' }}
          initial={version}
          onChange={(chosen) => onChange({ ...encoding, version: chosen })}
        />
      )}
    </div>
  )
}
