import type { Registry } from 'prom-client'
import type { Metric, Sample } from '../../base/metrics.ts'
import { ownLoopTurn } from '../../base/system/loop-turns.ts'

export interface RenderedMetrics {
  readonly contentType: string
  readonly text: string
}

/**
 * Rendering pauses after this many samples, so that the event loop can serve clients. With quotas and per-partition
 * metrics, a node can have 100,000 samples.
 */
const SAMPLES_PER_STEP = 2000

/**
 * The registry for the metrics of the Node.js process. All nodes in the process share this registry, which is created
 * when metrics are first requested.
 */
let ofProcess: Registry | undefined

/** Renders `metrics` in Prometheus' text format, and appends prom-client's default metrics for the Node.js process. */
export async function renderMetrics(metrics: readonly Metric[]): Promise<RenderedMetrics> {
  const { collectDefaultMetrics, Registry } = await import('prom-client')
  if (ofProcess === undefined) {
    ofProcess = new Registry()
    collectDefaultMetrics({ register: ofProcess })
  }
  const blocks: string[] = []
  let count = 0
  for (const { name, help, type, samples } of metrics) {
    // Prometheus refuses a series that occurs twice, so samples with equal labels are added up.
    const series = new Map<string, { labels: string; value: number }>()
    for (const sample of samples.length === 0 ? [{ value: 0 }] : samples) {
      const pairs = labelPairs(sample)
      const key = pairs.toSorted().join()
      const labels = pairs.length === 0 ? '' : `{${pairs.join()}}`
      series.set(key, { labels, value: (series.get(key)?.value ?? 0) + sample.value })
      if (++count % SAMPLES_PER_STEP === 0) await ownLoopTurn()
    }
    const lines = Array.from(series.values(), ({ labels, value }) => `${name}${labels} ${numberText(value)}\n`)
    blocks.push(`# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n${lines.join('')}`)
  }
  return { contentType: ofProcess.contentType, text: [...blocks, await ofProcess.metrics()].join('\n') }
}

const labelPairs = ({ labels = {} }: Sample): string[] =>
  Object.entries(labels).map(([name, value]) => `${name}="${escaped(value).replaceAll('"', '\\"')}"`)

const escaped = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')

const numberText = (value: number): string =>
  String(value)
    .replace(/^Infinity/, '+Inf')
    .replace('-Infinity', '-Inf')
