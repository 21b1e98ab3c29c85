// Tells where the records of Produce, Edit and Replay go. Client libraries hash keys differently, and a tombstone in another
// partition than its key's records deletes nothing.
import { useEffect, useState } from 'preact/hooks'
import type { Placement } from '../../answers.ts'
import { call, topicPath } from '../api.ts'
import { count, counted, ranges } from '../format.ts'
import { Notice } from '../parts/layout.tsx'

const TYPING_MS = 300

/** The body of a request for placements, with its route. */
type Question = readonly [path: string, body: object]

/** Returns undefined until the answers to these questions are there, and null if one has failed. */
export function usePlacements(questions: readonly Question[], delayMs = 0): Placement[] | null | undefined {
  const asked = JSON.stringify(questions)
  const [last, setLast] = useState<{ asked: string; answer: Placement[] | null } | undefined>(undefined)
  useEffect(() => {
    const request = new AbortController()
    const ask = async () => {
      const calls = questions.map(([path, body]) => call<Placement | Placement[]>('POST', path, body, request.signal))
      const answers = await Promise.all(calls).catch(() => null)
      if (!request.signal.aborted) setLast({ asked, answer: answers?.flat() ?? null })
    }
    const timer = setTimeout(ask, delayMs)
    return () => {
      clearTimeout(timer)
      request.abort()
    }
  }, [asked])
  return questions.length === 0 ? [] : last?.asked === asked ? last.answer : undefined
}

export function useKeyPlacement(topic: string, key: object | undefined): Placement[] | undefined {
  const hasKey = topic && key && Object.keys(key).length > 0
  const question = [topicPath(topic, '/placement'), { record: { ...key, value: null } }] as const
  const placements = usePlacements(hasKey ? [question] : [], TYPING_MS)
  // The write itself reports a key that cannot be encoded.
  return placements === null ? [] : placements
}

/** For each record the partition that the user has chosen, if any. */
export type Chosen = readonly (number | undefined)[]

interface NoteProps {
  readonly placements: readonly Placement[] | null | undefined
  readonly chosen: Chosen
  onChoose(partitions: Chosen): void
}

export function PlacementNote({ placements, chosen, onChoose }: NoteProps) {
  if (placements === undefined) return <p class="muted">Looking for the partition of each key…</p>
  if (placements === null) return <Notice>The console cannot tell in which partitions these keys lie.</Notice>
  const ways = placements.map(({ partition, holders }, at) => {
    const to = chosen[at] ?? partition
    return { to, others: to === null ? [] : holders.filter((one) => one !== to), holders }
  })
  const astray = ways.filter(({ others }) => others.length > 0)
  const partitions = [...new Set(ways.flatMap(({ to }) => to ?? []))]
  if (partitions.length === 0) return null
  const goes = `${ways.length === 1 ? 'The record goes' : 'The records with a key go'} to ${partitionsText(partitions)}`
  if (astray.length === 0) {
    const isUnsure = placements.some(({ isComplete, holders }) => !isComplete && holders.length === 0)
    return (
      <p class="muted">
        {goes}. {isUnsure && 'Not all records could be searched for each key.'}
      </p>
    )
  }
  const { others } = astray[0]!
  // Of several records, one that already goes to a partition of its key stays there.
  const follow = () =>
    onChoose(ways.map((way, at) => (ways.length > 1 && way.holders.includes(way.to!) ? chosen[at] : way.others[0])))
  return (
    <Notice>
      {ways.length === 1
        ? `${goes}, but records with this key lie in ${partitionsText(others)}. It does not replace or delete those. `
        : `For ${count(astray.length)} of ${counted(ways.length, 'record')}, records with the same key lie in another partition. The copies do not follow, replace or delete those. `}
      {(ways.length === 1 || astray.some(({ to, holders }) => !holders.includes(to!))) && (
        <button type="button" onClick={follow}>
          {ways.length === 1 ? `Use partition ${others[0]}` : 'Use the partitions of the keys'}
        </button>
      )}
    </Notice>
  )
}

const partitionsText = (partitions: readonly number[]): string =>
  `partition${partitions.length > 1 ? 's' : ''} ${ranges(partitions)}`
