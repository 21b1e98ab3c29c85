// Shows JSON with indentation and colours, and lets the user fold its objects and arrays.
import { useMemo, useState } from 'preact/hooks'
import { count } from '../format.ts'
import { type Block, blocksOf, indented, type Token } from '../parts/json.ts'

/** JSON above this length is shown without colours, since colours need a DOM element for each token. */
const MAX_COLOURED_LENGTH = 32_000
/** In such JSON, only a block with at least this share of all tokens folds. */
const MIN_SHARE = 1 / 500

export function FoldingJson({ text }: { text: string }) {
  const isColoured = text.length <= MAX_COLOURED_LENGTH
  const parts = useMemo(() => {
    const tokens = indented(text)
    return blocksOf(tokens, isColoured ? 0 : tokens.length * MIN_SHARE)
  }, [text])
  return <Parts parts={parts} isColoured={isColoured} />
}

function Parts({ parts, isColoured }: { parts: Block['parts']; isColoured: boolean }) {
  const run = (tokens: readonly Token[]) =>
    isColoured
      ? tokens.map(({ kind, text }, index) => (
          <span key={index} class={`json-${kind}`}>
            {text}
          </span>
        ))
      : tokens.map(({ text }) => text).join('')
  return (
    <>
      {parts.map((part, index) =>
        'parts' in part ? <Folding key={index} block={part} isColoured={isColoured} /> : run(part),
      )}
    </>
  )
}

function Folding({ block: { name, isArray, size, parts }, isColoured }: { block: Block; isColoured: boolean }) {
  const [isOpen, setOpen] = useState(true)
  const content = `${count(size)} ${isArray ? 'item' : 'field'}${size === 1 ? '' : 's'}`
  return (
    <>
      <button
        type="button"
        class={name === undefined ? 'json-fold indented' : 'json-fold'}
        aria-label={name ?? content}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      />
      {!isOpen && <span class="json-sign">{isArray ? `[ ${content} ]` : `{ ${content} }`}</span>}
      <span hidden={!isOpen}>
        <Parts parts={parts} isColoured={isColoured} />
      </span>
    </>
  )
}
