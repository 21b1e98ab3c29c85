import { type EventLoopUtilization, performance } from 'node:perf_hooks'
import { gauge, type Metric } from '../../base/metrics.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timers } from '../../base/time.ts'

const SAMPLE_MS = 5000
/** The samples cover a minute. */
const SAMPLES = 12

type LoopTimes = Pick<EventLoopUtilization, 'idle' | 'active'>

/** Measures the idle share of the event loop, which stands for both thread pools of Apache Kafka. */
export class EventLoopIdle {
  readonly #tasks: Scheduler
  readonly #read: () => LoopTimes
  readonly #samples: LoopTimes[]

  constructor(timers: Timers, read: () => LoopTimes = () => performance.eventLoopUtilization()) {
    this.#read = read
    this.#samples = [read()]
    this.#tasks = new Scheduler(timers)
    this.#tasks.every(SAMPLE_MS, () => {
      if (this.#samples.push(read()) > SAMPLES + 1) this.#samples.shift()
    })
  }

  metrics(): Metric[] {
    const [first, now] = [this.#samples[0]!, this.#read()]
    const idleMs = now.idle - first.idle
    const share = idleMs / (idleMs + now.active - first.active)
    return [
      'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
      'kafka_network_socketserver_networkprocessoravgidle_percent',
    ].map((name) => gauge(name, 'Fraction of the last minute in which the event loop was idle.', share))
  }

  close(): void {
    this.#tasks.stop()
  }
}
