import { useRef } from 'preact/hooks'
import type { GroupSummary, NextRecords } from '../../answers.ts'
import { groupLink, withQuery } from '../address.ts'
import { fresh, useLoad } from '../api.ts'
import { counted, duration } from '../format.ts'
import { named } from '../parts/status.tsx'

/** A shorter lag may only be the time between two commits. */
const LEAST_AGE_MS = 30_000
/** Each load reads a record from each lagging partition of the group. */
const LEAST_LOAD_MS = 15_000

/** Says how old the next record of a group is, if the group is noticeably behind. */
export function LagInTime({ id, lag, members }: GroupSummary) {
  const next = fresh(useLoad<NextRecords>(withQuery('group/next-records', { id }), { leastMs: LEAST_LOAD_MS }))
  const first = useRef<{ ageMs: number; lag: number } | undefined>(undefined)
  const ageMs = Math.max(0, ...(next?.records.map((record) => record.ageMs) ?? []))
  if (ageMs < LEAST_AGE_MS || !lag) return null
  first.current ??= { ageMs, lag }
  const isGrowing = ageMs > first.current.ageMs && lag > first.current.lag
  return (
    <p class={members === 0 ? 'notice idle' : 'notice warn'}>
      Group <a href={groupLink(id)}>{named(id)}</a> is {next!.unchecked.length > 0 && 'at least '}
      {duration(ageMs)} behind, with a lag of {counted(lag, 'record')}.{isGrowing && ' Its lag is growing.'}
      {members === 0 && ' It has no members.'}
    </p>
  )
}
