// Tells in the produce dialog where a record goes. Client libraries hash keys differently, and a tombstone in another
// partition than its key's records deletes nothing.
import { useEffect, useState } from 'preact/hooks'
import type { Placement } from '../../answers.ts'
import { call, topicPath } from '../api.ts'
import { ranges } from '../format.ts'
import { Notice } from '../parts/layout.tsx'

const TYPING_MS = 300

/** Returns undefined until the answer for this key is there, and null if there is no key or no answer. */
export function usePlacement(topic: string, key: object | undefined): Placement | null | undefined {
  const question = topic && key && Object.keys(key).length > 0 ? JSON.stringify([topic, key]) : undefined
  const [last, setLast] = useState<{ question: string; answer: Placement | null } | undefined>(undefined)
  useEffect(() => {
    if (question === undefined) return
    const request = new AbortController()
    const ask = async () => {
      const body = { record: { ...key, value: null } }
      // The write itself reports a key that cannot be encoded.
      const answer = await call<Placement>('POST', topicPath(topic, '/placement'), body, request.signal).catch(
        () => null,
      )
      if (!request.signal.aborted) setLast({ question, answer })
    }
    const timer = setTimeout(ask, TYPING_MS)
    return () => {
      clearTimeout(timer)
      request.abort()
    }
  }, [question])
  return question === undefined ? null : last?.question === question ? last.answer : undefined
}

interface NoteProps {
  readonly placement: Placement | null | undefined
  /** The partition that the user has chosen. */
  readonly chosen: number | undefined
  onChoose(partition: number): void
}

export function PlacementNote({ placement, chosen, onChoose }: NoteProps) {
  if (placement === undefined) return <p class="muted">Looking for the partition of this key…</p>
  const partition = chosen ?? placement?.partition ?? null
  if (placement === null || partition === null) return null
  const others = placement.holders.filter((one) => one !== partition)
  if (others.length === 0) {
    const isUnsure = !placement.isComplete && placement.holders.length === 0
    return (
      <p class="muted">
        The record goes to partition {partition}. {isUnsure && 'Not all records could be searched for this key.'}
      </p>
    )
  }
  return (
    <Notice>
      The record goes to partition {partition}, but records with this key lie in partition{others.length > 1 && 's'}{' '}
      {ranges(others)}. It does not replace or delete those.{' '}
      <button type="button" onClick={() => onChoose(others[0]!)}>
        Use partition {others[0]}
      </button>
    </Notice>
  )
}
