// Counts or downloads all matches of a search, of which the list has only the first.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Matches } from '../../answers.ts'
import { ApiError, call, topicPath } from '../api.ts'
import { count, counted } from '../format.ts'
import { toastError } from '../parts/toasts.tsx'
import { save, uncommitted } from './download.ts'
import type { TopicRef } from './search.ts'

const REPLACED = new Error('The search has changed.')

const NOTHING = { count: 0, uncommitted: 0, undecoded: 0, searched: 0, remaining: 0 }

type Totals = typeof NOTHING

async function walk(
  topic: TopicRef,
  scope: object,
  signal: AbortSignal,
  onStep: (totals: Totals, lines: string) => void,
) {
  let totals = NOTHING
  for (let cursor: string | null | undefined; cursor !== null;) {
    const step: Matches = await call('POST', topicPath(topic.name, '/matches'), { ...scope, cursor }, signal)
    if (step.leftOut.length > 0) throw new Error(step.problems[0] ?? `Partition ${step.leftOut[0]} could not be read.`)
    totals = {
      count: totals.count + step.count,
      uncommitted: totals.uncommitted + step.uncommitted,
      undecoded: totals.undecoded + step.undecoded.count,
      searched: totals.searched + step.searched,
      remaining: step.remaining,
    }
    onStep(totals, step.lines)
    cursor = step.cursor
  }
  return totals
}

function resultOf(totals: Totals, isSaved: boolean): string {
  const left = totals.uncommitted > 0 ? uncommitted(totals.uncommitted) : ''
  const doubt = totals.undecoded > 0 ? ` ${count(totals.undecoded)} more could not be decoded, and may match too.` : ''
  return isSaved
    ? `Downloaded ${counted(totals.count - totals.uncommitted, 'record')}${left && `, without ${left}`}.${doubt}`
    : `${counted(totals.count, 'record')} in all${left && `, including ${left}`}.${doubt}`
}

interface AllMatchesProps {
  readonly topic: TopicRef
  readonly scope: object
  /** A result goes when this state of the topic does. */
  readonly state: string
  /** False once the list has all matches. What has begun before goes on. */
  readonly isOffered: boolean
  onStart(): void
  /** Called with a sentence for the user if the topic has lost records that the result needs. */
  onOutdated(outcome: string): void
}

export function AllMatches({ topic, scope, state, isOffered, onStart, onOutdated }: AllMatchesProps) {
  const [totals, setTotals] = useState<Totals | undefined>(undefined)
  const [result, setResult] = useState('')
  const running = useRef<AbortController | undefined>(undefined)
  useEffect(() => () => running.current?.abort(REPLACED), [])
  useEffect(() => setResult(''), [state])
  const run = async (lines: boolean) => {
    running.current?.abort()
    running.current = new AbortController()
    const { signal } = running.current
    // A browser keeps blobs outside of the page's memory, and large ones on disk.
    const parts: Blob[] = []
    onStart()
    setTotals(NOTHING)
    try {
      const all = await walk(topic, { ...scope, lines }, signal, (now, text) => {
        if (text !== '') parts.push(new Blob([text]))
        setTotals(now)
      })
      if (lines) save(topic, parts)
      setResult(resultOf(all, lines))
    } catch (error) {
      const what = lines ? 'Nothing was downloaded.' : 'The count is unknown.'
      if (signal.reason === REPLACED) toastError(new Error(`${REPLACED.message} ${what}`))
      else if (error instanceof ApiError && error.isConflict) onOutdated(what)
      else setResult(`${signal.aborted ? 'Cancelled.' : (error as Error).message} ${what}`)
    }
    setTotals(undefined)
  }
  if (totals)
    return (
      <>
        <progress aria-label="All matches" value={totals.searched} max={totals.searched + totals.remaining || 1} />
        <span>{counted(totals.count, 'record')} so far</span>
        <button type="button" onClick={() => running.current?.abort()}>
          Cancel
        </button>
      </>
    )
  if (!isOffered) return result ? <span role="status">{result}</span> : null
  return (
    <>
      {result && <span role="status">{result}</span>}
      <button type="button" class="quiet" onClick={() => run(false)}>
        Count all
      </button>
      <button type="button" class="quiet" onClick={() => run(true)}>
        Download all
      </button>
    </>
  )
}
