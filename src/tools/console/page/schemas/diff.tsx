import { useMemo, useState } from 'preact/hooks'
import type { SchemaVersion } from '../../answers.ts'
import { counted } from '../format.ts'
import { indentedText, jsonProblem } from '../parts/json.ts'
import { runsOf } from './fold.ts'
import { type LinePair, sideBySide } from './side-by-side.ts'

const MAX_LINES = 5000

export const textOf = ({ schema }: SchemaVersion): string =>
  (jsonProblem(schema) ? schema : indentedText(schema)).trimEnd()

const linesOf = (version: SchemaVersion): string[] => textOf(version).split(/\r?\n/, MAX_LINES + 1)

/**
 * Shows one version of a schema, or two versions side by side. On a phone, the style sheet puts the two versions into
 * one column.
 */
export function Diff({ older, newer }: { older: SchemaVersion | undefined; newer: SchemaVersion }) {
  const pairs = useMemo(() => sideBySide(linesOf(older ?? newer), linesOf(newer)), [older, newer])
  const [unfolded, setUnfolded] = useState<readonly number[]>([])
  const lines = pairs.slice(0, MAX_LINES)
  const line = (pair: LinePair, index: number) => (
    <tr key={index}>
      {older && <Side text={pair.left} Mark={pair.isChanged ? 'del' : 'span'} />}
      <Side text={pair.right} Mark={pair.isChanged ? 'ins' : 'span'} />
    </tr>
  )
  const fold = (start: number, end: number) => (
    <tr key={`fold ${start}`}>
      <td class="fold" colSpan={2}>
        <button type="button" class="quiet" onClick={() => setUnfolded([...unfolded, start])}>
          Show {counted(end - start, 'unchanged line')}
        </button>
      </td>
    </tr>
  )
  return (
    <>
      <div class="table diff">
        <table aria-label="Schema">
          <thead>
            <tr>
              {[...(older ? [older] : []), newer].map(({ version, id }, index) => (
                <th key={index} scope="col">
                  Version {version}, schema {id}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {runsOf(lines).flatMap(({ start, end, isFolded }) =>
              isFolded && !unfolded.includes(start)
                ? fold(start, end)
                : lines.slice(start, end).map((pair, index) => line(pair, start + index)),
            )}
          </tbody>
        </table>
      </div>
      {pairs.length > MAX_LINES && <p class="note">Only the first {MAX_LINES} lines are shown.</p>}
    </>
  )
}

const Side = ({ text, Mark }: { text: string | undefined; Mark: 'del' | 'ins' | 'span' }) => (
  <td class="mono">{text !== undefined && <Mark>{text || ' '}</Mark>}</td>
)
