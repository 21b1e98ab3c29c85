import type { Registry } from '@prometheus-io/client'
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

/** Renders `metrics` in Prometheus' text format, and appends the library's default metrics for the Node.js process. */
export async function renderMetrics(metrics: readonly Metric[]): Promise<RenderedMetrics> {
  const { collectDefaultMetrics, Registry } = await import('@prometheus-io/client')
  if (ofProcess === undefined) {
    ofProcess = new Registry()
    collectDefaultMetrics({ register: ofProcess })
  }
  const blocks: string[] = []
  const lines: string[] = []
  for (const { name, help, type, samples, isDistinct } of metrics) {
    lines.push(`# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`)
    const series = isDistinct || samples.length < 2 ? samples : await addedUp(samples)
    for (const sample of series.length === 0 ? [{ value: 0 }] : series) {
      const labels = labelsText(sample.labels)
      lines.push(labels ? `${name}{${labels}} ${numberText(sample.value)}\n` : `${name} ${numberText(sample.value)}\n`)
      if (lines.length < SAMPLES_PER_STEP) continue
      // Until they are joined, lines take several times their length.
      blocks.push(lines.splice(0).join(''))
      await ownLoopTurn()
    }
    lines.push('\n')
  }
  return { contentType: ofProcess.contentType, text: [...blocks, ...lines, await ofProcess.metrics()].join('') }
}

/** Prometheus refuses a series that occurs twice, so samples with equal labels are added up. */
async function addedUp(samples: readonly Sample[]): Promise<Sample[]> {
  const series = new Map<string, Sample>()
  for (const [index, { labels = {}, value }] of samples.entries()) {
    const key = labelsText(labels, Object.keys(labels).sort())
    series.set(key, { labels, value: (series.get(key)?.value ?? 0) + value })
    if ((index + 1) % SAMPLES_PER_STEP === 0) await ownLoopTurn()
  }
  return [...series.values()]
}

function labelsText(labels: Sample['labels'] = {}, names: readonly string[] = Object.keys(labels)): string {
  let text = ''
  for (const name of names) {
    const value = labels[name]!
    text += `${text && ','}${name}="${/["\\\n]/.test(value) ? escaped(value).replaceAll('"', '\\"') : value}"`
  }
  return text
}

const escaped = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')

const numberText = (value: number): string => (value === Infinity ? '+Inf' : value === -Infinity ? '-Inf' : `${value}`)
