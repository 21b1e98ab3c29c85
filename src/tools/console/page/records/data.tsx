// Shows the keys, values and headers of records. Each has a one-line view for the list of records, and a full view.
import { Fragment } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { hex, shownText, unescaped } from '../../../records/appearance.ts'
import type { Data, Mark } from '../../answers.ts'
import { sentence } from '../../sentence.ts'
import { link } from '../address.ts'
import { size } from '../format.ts'
import { jsonProblem } from '../parts/json.ts'
import { Notice } from '../parts/layout.tsx'
import { type Content, contentOf, hexDump } from './bytes.ts'
import { Copy } from './copy.tsx'
import { FoldingJson } from './folding-json.tsx'

const MAX_SUBJECT_LINKS = 5
const DECIMALS_NOTE = 'A VariableScaleDecimal is shown as its number. The schema has the fields scale and value.'

interface DataLineProps {
  readonly data: Data | null
  readonly mark?: Mark | undefined
  /** The word for null. */
  readonly absent?: string
}

/**
 * Shows a record's key or value on one line. If a search match is passed as `mark`, the line shows the match instead of
 * the beginning of the data.
 */
export function DataLine({ data, mark, absent = 'null' }: DataLineProps) {
  const content = useMemo(() => data && contentOf(data), [data])
  if (data === null || content === null) return <span class="tag">{absent}</span>
  if (data.bytes === 0 && !data.decoded && !data.problem) return <span class="tag">empty</span>
  const { decoded, plainer, problem } = data
  const isCut = (plainer ?? decoded)?.isCut ?? content.isCut
  const isBinary = content.isBinary && !decoded
  const integer = isBinary && !problem ? content.integer : undefined
  const text =
    (plainer ?? decoded)?.json ?? integer?.toString() ?? (isBinary ? hex(content.bytes) : shownText(content.text))
  return (
    <>
      <DecodingTags {...data} />
      {isBinary && <span class="tag">{integer === undefined ? 'hex' : `int${8 * data.bytes}`}</span>}
      {isCut && <span class="tag">{size(data.bytes)}</span>}
      {mark ? <Marked {...mark} /> : <bdi>{isCut ? `${text}…` : text}</bdi>}
    </>
  )
}

const DecodingTags = ({ decoded, plainer, problem }: Data) => (
  <>
    {decoded && <span class="tag">{decoded.type}</span>}
    {plainer?.kind === 'payload' && (
      <span class="tag" title="The field payload, without the schema of Kafka Connect">
        payload
      </span>
    )}
    {decoded?.note && (
      <span class="tag warn" title={sentenceOf(decoded.note)}>
        note
      </span>
    )}
    {problem && (
      <span class="tag warn" title={problem}>
        not decoded
      </span>
    )}
  </>
)

export const Marked = ({ pieces }: Mark) => (
  <bdi>
    {pieces.map((piece, index) => (index % 2 === 1 && piece !== '' ? <mark key={index}>{piece}</mark> : piece))}
  </bdi>
)

type View = 'Decoded' | 'JSON' | 'Number' | 'Text' | 'Hex'

interface FullDataProps {
  readonly name: string
  readonly data: Data | null
  /**
   * A callback that loads more of the record, or undefined if the console has already loaded as much as it can show.
   */
  readonly showAll: (() => void) | undefined
}

export function FullData({ name, data, showAll }: FullDataProps) {
  const [chosen, choose] = useState<View | undefined>(undefined)
  const shown = useMemo(() => data && viewsOf(data), [data])
  if (data === null || shown === null)
    return (
      <section>
        <h3>{name}</h3>
        <p>
          <span class="tag">{name === 'Value' ? 'null, a tombstone' : 'null'}</span>
        </p>
      </section>
    )
  const { content, views, note } = shown
  const view = chosen && views.includes(chosen) ? chosen : views[0]!
  const isCut = view === 'Decoded' ? (data.plainer ?? data.decoded!).isCut : content.isCut
  const text = textIn(view, data, content)
  return (
    <section aria-label={name}>
      <div class="heading">
        <h3>
          {name} <small>{size(data.bytes)}</small>
        </h3>
        <div class="segments">
          {views.map((each) => (
            <button key={each} type="button" aria-pressed={each === view} onClick={() => choose(each)}>
              {each}
            </button>
          ))}
          <Copy what={name.toLowerCase()} text={view === 'Hex' ? hex(content.bytes) : text} isCut={isCut} />
        </div>
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must reach a text that scrolls */}
      <pre class={view === 'Hex' ? 'hex' : ''} tabIndex={0}>
        {view === 'Decoded' || view === 'JSON' ? <FoldingJson text={text} /> : text}
      </pre>
      {isCut && <CutNote bytes={data.bytes} showAll={showAll} />}
      {data.decoded && <SchemaNote {...data.decoded} format={data.format} />}
      {data.decoded?.note && <Notice>{sentenceOf(data.decoded.note)}</Notice>}
      {note && <p class="note">{note}</p>}
    </section>
  )
}

export const CutNote = ({ bytes, showAll }: { bytes: number } & Pick<FullDataProps, 'showAll'>) => (
  <p class="note">
    Only the beginning of {size(bytes)} is shown.{' '}
    {showAll ? (
      <button type="button" class="quiet" onClick={showAll}>
        Show more
      </button>
    ) : (
      'The download has all of it.'
    )}
  </p>
)

const sentenceOf = (note: string): string => sentence(note.replace(/^it/, 'It'))

const SchemaNote = ({
  type,
  schemaId,
  subjects,
  message,
  file,
  format,
}: NonNullable<Data['decoded']> & Pick<Data, 'format'>) => (
  <p class="note">
    {type === format ? `Format ${type}` : `${type} schema ${file ?? schemaId ?? ''}`}
    {subjects.slice(0, MAX_SUBJECT_LINKS).map((name, index) => (
      <Fragment key={name}>
        {index === 0 ? ' of ' : ', '}
        <a href={link('subject', { name })}>{name}</a>
      </Fragment>
    ))}
    {subjects.length > MAX_SUBJECT_LINKS && ` and ${subjects.length - MAX_SUBJECT_LINKS} more subjects`}
    {message && `, message ${message}`}
  </p>
)

function textIn(view: View, { decoded, plainer }: Data, content: Content): string {
  if (view === 'Decoded') return (plainer ?? decoded!).json
  if (view === 'Number') return String(content.integer)
  if (view === 'JSON') return unescaped(content.text)
  return view === 'Hex' ? hexDump(content.bytes) : content.text
}

/** Returns the formats in which the data can be shown, with the most suitable format first. */
function viewsOf(data: Data): { content: Content; views: View[]; note?: string } {
  const content = contentOf(data)
  const { decoded, problem } = data
  const number: View[] = content.integer === undefined ? [] : ['Number']
  if (data.plainer?.kind === 'decimals') return { content, views: ['Decoded', 'Hex', 'Text'], note: DECIMALS_NOTE }
  if (decoded) return { content, views: ['Decoded', 'Hex', 'Text'] }
  if (problem)
    return {
      content,
      views: content.isBinary ? ['Hex', 'Text', ...number] : ['Text', 'Hex'],
      note: `Not decoded: ${problem}`,
    }
  if (content.isBinary) return { content, views: [...number, 'Hex', 'Text'] }
  // The beginning of a text cannot be parsed, so it must look more like JSON than a line of a log that begins with "[".
  const start = content.isCut ? /^[\s[]{0,99}(?:[[{]\s*"|\[-?[\d.]+,)/ : /^\s*[[{]/
  if (!start.test(content.text)) return { content, views: ['Text', 'Hex', ...number] }
  const broken = content.isCut ? undefined : jsonProblem(content.text)
  if (broken !== undefined) return { content, views: ['Text', 'Hex'], note: `Not valid JSON: ${broken}` }
  return { content, views: ['JSON', 'Text', 'Hex'] }
}
