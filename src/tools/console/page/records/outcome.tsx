// Shows the progress of a record search, and reports the records that the search could not examine.
import type { Latest } from '../../answers.ts'
import { changedLink } from '../address.ts'
import { count, counted, ranges } from '../format.ts'
import { Notice } from '../parts/layout.tsx'
import { AbsentFields } from './absent-fields.tsx'
import type { Progress } from './search.ts'

export function summary(progress: Progress, isFiltered: boolean): string {
  const { records, state, searched, remaining, skipped, leftOut, error } = progress
  const found = counted(records.length, 'record')
  const part = `${count(searched)} of ${counted(searched + remaining, 'offset')}`
  if (error?.isOutage) return `Waiting for the broker. ${error.message}`
  if (state === 'failed' && searched === 0) return 'Nothing was searched.'
  if (progress.latest) return latestSummary(progress, progress.latest, isFiltered)
  if (state === 'live') return skipped === 0 ? found : `${found}; ${count(skipped)} came too fast and were left out`
  if (state === 'searching') return remaining === 0 ? 'Searching…' : `${found} in ${part}…`
  if (state === 'paused')
    return isFiltered
      ? `${found} in ${part}; the rest is not searched yet`
      : `${found} of ${counted(searched + remaining, 'offset')}`
  if (state !== 'done') return `Ended early: ${found} in ${part}`
  const offsets = counted(searched, 'offset')
  if (leftOut.length > 0) return `Incomplete: ${found} in ${offsets}`
  if (isFiltered) return `${found}; searched all ${offsets}`
  return searched > records.length ? `${found} in ${offsets}; the others are transaction markers or compacted` : found
}

function latestSummary({ records, state, leftOut }: Progress, latest: Latest, isFiltered: boolean): string {
  const { read, remaining, keys } = latest
  const end =
    state === 'searching'
      ? '…'
      : state === 'paused' || (state === 'done' && leftOut.length === 0)
        ? ''
        : '; ended early'
  if (remaining > 0) return `Read ${count(read)} of ${counted(read + remaining, 'offset')}${end}`
  const rest = state === 'paused' && isFiltered ? '; the rest is not searched yet' : ''
  return `${count(records.length)} of ${counted(keys, 'key')}${rest}${end}`
}

const LatestNotes = ({ split, keyless, heldBack }: Latest) => (
  <>
    {heldBack.length > 0 && <Notice>This view may be outdated: {heldBack.join('; ')}.</Notice>}
    {split > 0 && (
      <Notice>
        {counted(split, 'key')} {split === 1 ? 'lies' : 'lie'} in several partitions. Compaction keeps a record in each,
        and a tombstone deletes only that of its own partition.
      </Notice>
    )}
    {keyless > 0 && <p class="notice idle">This view leaves out {counted(keyless, 'record')} without a key.</p>}
  </>
)

/**
 * Returns the message for a search without results. If some records could not be read or decoded, the wording makes
 * that clear.
 */
export function emptyText({ leftOut, undecoded }: Progress, isFiltered: boolean): string {
  if (leftOut.length > 0) return `The partitions that could be read have no ${isFiltered ? 'match' : 'records'}.`
  if (undecoded.count > 0) return 'None of the records that could be decoded matches.'
  return isFiltered ? 'No record matches.' : 'No records here.'
}

export function Gaps({ leftOut, problems, undecoded, fields, state, latest }: Progress) {
  const unknown = state === 'searching' ? [] : [...fields].flatMap(([name, isFound]) => (isFound ? [] : name))
  const { example } = undecoded
  return (
    <>
      {latest && <LatestNotes {...latest} />}
      {leftOut.length > 0 && (
        <Notice>
          {leftOut.length === 1 ? 'Partition' : 'Partitions'} {ranges(leftOut)} could not be read.
          {problems.map((problem) => (
            <span key={problem} class="reason">
              {problem}
            </span>
          ))}
        </Notice>
      )}
      {example && (
        <Notice>
          {counted(undecoded.count, 'record')} could not be decoded, and may match too. See{' '}
          <a href={changedLink({ record: `${example.partition}:${example.offset}` })}>
            offset {example.offset} of partition {example.partition}
          </a>
          : {example.reason.replace(/\.?$/, '.')}
        </Notice>
      )}
      <AbsentFields fields={unknown} which="compared" />
    </>
  )
}
