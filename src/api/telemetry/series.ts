import type { DataPoint } from '../../../protocol/otlp-metrics.ts'
import type { Metric, Sample } from '../../base/metrics.ts'

/**
 * How many different label names one metric may have, across all clients. The limit bounds the time needed to format
 * the metric for Prometheus.
 */
const MAX_LABELS = 32
/** The estimated memory use of one Prometheus time series in bytes, not counting its strings. */
const SERIES_BYTES = 200

/** A metric value that a client has reported, with its name and labels converted to forms that Prometheus accepts. */
export interface Series extends Required<Sample> {
  readonly name: string
  readonly type: Metric['type']
  readonly bytes: number
}

/** Converts a client's data point to a series. Returns undefined for a data point that Prometheus cannot show. */
export function seriesOf(point: DataPoint, ofClient: Readonly<Record<string, string>>): Series | undefined {
  const { ofResource, attributes, value, isCounter } = point
  if (!Number.isFinite(value) || (isCounter && value < 0)) return undefined
  if (ofResource.length + attributes.length > MAX_LABELS) return undefined
  const own = [...ofResource, ...attributes].map(([key, text]) => [sanitized(key), text] as const)
  const labels = { ...Object.fromEntries(own.filter(([key]) => /^[a-zA-Z]/.test(key))), ...ofClient }
  // Names outside `org.apache.kafka.` get the prefix `client.`, so that a client cannot overwrite the broker's own
  // metrics.
  const name = sanitized(point.name.startsWith('org.apache.kafka.') ? point.name : `client.${point.name}`)
  const texts = [name, ...Object.entries(labels).flat()]
  const bytes = texts.reduce((sum, text) => sum + text.length, SERIES_BYTES)
  return { name, type: isCounter ? 'counter' : 'gauge', labels, value, bytes }
}

const sanitized = (name: string): string => name.replace(/\W/g, '_')

/**
 * Groups time series into metrics by name. Each metric takes its type from its first series. A later series is left out
 * if it has a different type, or if adding it would give the metric more than MAX_LABELS label names.
 */
export function metricsOf(all: Iterable<Series>): Metric[] {
  const byName = new Map<string, { type: Metric['type']; labelNames: Set<string>; samples: Sample[] }>()
  for (const series of all) {
    const metric = byName.get(series.name) ?? { type: series.type, labelNames: new Set(), samples: [] }
    const added = Object.keys(series.labels).filter((name) => !metric.labelNames.has(name))
    if (metric.type !== series.type || metric.labelNames.size + added.length > MAX_LABELS) continue
    for (const name of added) metric.labelNames.add(name)
    metric.samples.push(series)
    byName.set(series.name, metric)
  }
  return [...byName].map(([name, { type, samples }]) => ({ name, help: 'Reported by clients.', type, samples }))
}
