import { useState } from 'preact/hooks'
import type { Past } from '../../answers.ts'
import { type Query, withQuery } from '../address.ts'
import { useLoad } from '../api.ts'
import { clockTime, count, duration, rate, short } from '../format.ts'
import { axisTop, knownRuns, perSecond, type Sample } from './samples.ts'

const MINUTE_MS = 60_000
const SPAN_MS = 5 * MINUTE_MS
const MAX_SERIES = 100
/** If two consecutive samples are further apart than this, the plot shows a gap instead of connecting them. */
const GAP_MS = 45_000

/** Holds the samples of the last few minutes for each plot, keyed by the plot's id. */
const series = new Map<string, Sample[]>()

/**
 * Adds new samples to a plot, and returns all of its samples. They are kept in the browser, so that the plot's history
 * survives a broker failure.
 */
function sampled(
  id: string,
  past: readonly Sample[],
  atMs: number | undefined,
  value: number | null,
): readonly Sample[] {
  const known = series.get(id) ?? []
  const [startMs = 0, endMs = 0] = [past[0]?.atMs, past.at(-1)?.atMs]
  const joined = [...known.filter((one) => one.atMs < startMs), ...past, ...known.filter((one) => one.atMs > endMs)]
  const samples = joined.filter((sample) => sample.atMs > Date.now() - SPAN_MS)
  const last = samples.at(-1)
  if (atMs !== undefined && atMs > (last?.atMs ?? 0)) {
    if (last && atMs - last.atMs > GAP_MS) samples.push({ atMs: atMs - 1, value: null })
    samples.push({ atMs, value })
  }
  series.delete(id)
  series.set(id, samples)
  if (series.size > MAX_SERIES) series.delete(series.keys().next().value!)
  return samples
}

/**
 * Loads the brokers' history of offsets for the last few minutes. Returns a function that extracts the samples for one
 * plot from that history.
 */
export function usePast(scope: Query = {}): (field: 'written' | 'committed' | 'lag') => Sample[] {
  const { data = [], atMs = 0 } = useLoad<Past>(withQuery('past', scope), { once: true })
  return (field) => data.map((point) => ({ atMs: atMs - point.agoMs, value: point[field] }))
}

interface PlotProps {
  /** The key under which the plot's samples are kept, so that the plot continues when the page is opened again. */
  readonly id: string
  readonly label: string
  readonly atMs: number | undefined
  readonly value: number | null | undefined
  /** The values from before the page was opened. */
  readonly past: readonly Sample[]
  /** The text that is shown while the value is null. It tells the user which data is missing. */
  readonly missing: string
  /** If true, the value is a running total, and the plot shows its growth per second. */
  readonly isRate?: boolean
}

export function Plot({ id, label, atMs, value, past, missing, isRate }: PlotProps) {
  const [pointer, setPointer] = useState<number | undefined>(undefined)
  const all = sampled(id, past, value === undefined ? undefined : atMs, value ?? null)
  const endMs = all.at(-1)?.atMs ?? 0
  const samples = (isRate ? perSecond(all) : all).filter((sample) => sample.atMs >= endMs - SPAN_MS)
  const spanMs = Math.max(1, Math.ceil((endMs - (samples[0]?.atMs ?? endMs)) / MINUTE_MS)) * MINUTE_MS
  const peak = Math.max(0, ...samples.map((sample) => sample.value ?? 0))
  const top = axisTop(peak)
  const xOf = (sample: Sample) => 100 * (1 - (endMs - sample.atMs) / spanMs)
  const pointOf = (sample: Sample) => `${xOf(sample)},${100 * (1 - sample.value! / top)}`
  const distance = (sample: Sample) => Math.abs(xOf(sample) - pointer!)
  const pointed =
    pointer === undefined ? undefined : samples.toSorted((one, other) => distance(one) - distance(other))[0]
  const shown = pointed ?? (value == null ? undefined : samples.at(-1))
  const format = isRate ? rate : count
  const point = ({ currentTarget, clientX }: PointerEvent) => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect()
    setPointer((100 * (clientX - left)) / width)
  }
  return (
    <figure class="plot">
      <figcaption>
        <span>{label}</span>
        <strong>{format(shown?.value ?? null)}</strong>
        <small>
          {pointed ? `at ${clockTime(pointed.atMs)}` : value === null ? missing : shown && `peak ${format(peak)}`}
        </small>
      </figcaption>
      <div class="axes" aria-hidden="true">
        <div class="y">
          <small>{short(top)}</small>
          <small>0</small>
        </div>
        <svg
          viewBox="0 0 100 100"
          preserveAspectRatio="none"
          aria-hidden="true"
          onPointerMove={point}
          onPointerLeave={() => setPointer(undefined)}
        >
          {[0, 50, 100].map((y) => (
            <line key={y} x1={0} x2={100} y1={y} y2={y} />
          ))}
          {knownRuns(samples).map((run) => (
            <polyline key={run[0]!.atMs} points={[run[0]!, ...run].map(pointOf).join(' ')} />
          ))}
          {pointed && <line class="pointer" x1={xOf(pointed)} x2={xOf(pointed)} y1={0} y2={100} />}
        </svg>
        <div class="x">
          <small>{duration(spanMs)} ago</small>
          <small>now</small>
        </div>
      </div>
    </figure>
  )
}
