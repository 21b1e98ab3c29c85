// The rates and lags on the arrows of the page Flow.
import { useState } from 'preact/hooks'
import type { Flow } from '../../answers.ts'
import { count, rate, short } from '../format.ts'
import { type Box, boxKey } from './box.ts'
import type { Graph, Use } from './graph.ts'
import { Rates } from './rates.ts'

export type RateOf = (part: Use | Box) => number | null

/** The rate of an arrow begins anew if it changes from counting what is received to counting commits. */
const seriesOf = (part: Use | Box): string => part.key + (('read' in part && part.read?.counts) || '')

/** The first commit in a partition adds its whole offset to the total, so the rate then begins anew. */
const commitsOf = (part: Use | Box): string => `${part.key} commits ${'read' in part && part.read?.commits?.partitions}`

export function useRates({ atMs, epoch, topics }: Flow, { arrows }: Graph): RateOf {
  const [rates] = useState(() => new Rates())
  rates.add(atMs, epoch, [
    ...topics.map(({ name, total }) => [boxKey('topic', name), total] as const),
    ...arrows
      .flatMap(({ uses }) => uses)
      .flatMap((use) => [
        [seriesOf(use), (use.write ?? use.read)?.total ?? null] as const,
        [commitsOf(use), use.read?.commits?.total ?? null] as const,
      ]),
  ])
  // A client may fetch far ahead of its handler, so frequent commits tell the pace of a group better.
  return (part) => rates.ifSteady(commitsOf(part)) ?? rates.of(seriesOf(part))
}

const FIRST_SHORTENED = 10_000

export const perSecond = (value: number): string => `${value < FIRST_SHORTENED ? rate(value) : short(value)}/s`

export function lagText({ by, lag, isUncommitted, leastLag }: Flow['reads'][number]): string | undefined {
  if (by === 'client') return undefined
  if (isUncommitted && leastLag === null) return 'no commit'
  const known = lag ?? leastLag
  return `lag ${isUncommitted ? '≥ ' : ''}${known === null || known < FIRST_SHORTENED ? count(known) : short(known)}`
}
