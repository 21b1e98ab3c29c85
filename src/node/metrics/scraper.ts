import { FEATURE_BYTES, type Household } from '../../base/budgets/table.ts'
import { MIB } from '../../base/byte-size.ts'
import { silentLogger } from '../../base/logger.ts'
import { gauge, type Metric } from '../../base/metrics.ts'
import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'
import { ownLoopTurn } from '../../base/system/loop-turns.ts'
import { anonymousBytes, processMemory } from '../../base/system/memory.ts'
import { systemTimers } from '../../base/system/time.ts'
import { HttpError } from '../../http/routes.ts'
import type { AdminOptions } from './admin-server.ts'
import { EventLoopIdle } from './event-loop.ts'
import { exporterMetrics } from './exporter/exporter.ts'
import { linuxIoMetrics } from './linux-io.ts'
import { nodeMetrics } from './node-metrics.ts'
import { PauseWatch } from './pauses.ts'
import type { Probes } from './probes.ts'
import { type RenderedMetrics, renderMetrics } from './render.ts'

/** The default limit of series, and the memory of a broker from which it holds. Half the memory has a quarter. */
const FULL = { series: 50_000, bytes: 256 * MIB }
const defaultMaxSeries = ({ bytes, brokers }: Household): number =>
  Math.floor(FULL.series * Math.min(1, bytes / brokers / FULL.bytes) ** 2)

/** Answers `GET /metrics`. It uses the timers of the process, because in a test cluster it outlives a killed node. */
export class Scraper {
  readonly #options: AdminOptions
  readonly #probes: Probes
  readonly #loop = new EventLoopIdle(systemTimers)
  readonly #pauses = new PauseWatch(silentLogger)
  readonly #scrapes = new OrderedTasks<'scrape'>()
  #next: Promise<RenderedMetrics> | undefined

  constructor(options: AdminOptions, probes: Probes) {
    this.#probes = probes
    this.#options = options
  }

  /** One scrape runs at a time, and all requests that arrive meanwhile share the next one. That bounds time and memory. */
  scrape(): Promise<RenderedMetrics> {
    this.#next ??= this.#scrapes.run('scrape', async () => {
      await ownLoopTurn()
      this.#next = undefined
      return renderMetrics(await this.#collect())
    })
    return this.#next
  }

  close(): void {
    this.#loop.close()
    this.#pauses.close()
  }

  async #collect(): Promise<Metric[]> {
    const { config, clock, components } = this.#options
    const open = components()
    const ready = gauge(
      'odradek_ready',
      '1 if GET /ready succeeds.',
      Number(this.#probes.readiness().status === 'ready'),
    )
    const started = gauge('odradek_start_time_seconds', 'When the process of this node has started.', [
      { value: Math.round(performance.timeOrigin / 1000), labels: { node_id: String(config['node.id']) } },
    ])
    if (open === undefined) return [ready, started]
    const { memory } = open.logs.environment
    // The memory of a test's process says nothing about its nodes.
    if (processMemory().displaces(FEATURE_BYTES.metrics, anonymousBytes))
      throw new HttpError(503, memory.displacementOf('a scrape'))
    const maxSeries = config['odradek.metrics.max.series'] ?? defaultMaxSeries(memory.household)
    const partitions = config['odradek.metrics.partitions']
    return [
      ready,
      started,
      ...nodeMetrics(open, { nodeId: config['node.id'], partitions, nowMs: () => clock.monotonicMs() }),
      ...this.#loop.metrics(),
      ...this.#pauses.metrics(),
      ...linuxIoMetrics(),
      ...(await exporterMetrics(open, maxSeries, { clock, timers: systemTimers })),
    ]
  }
}
