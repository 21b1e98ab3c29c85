import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { printable } from '../../../base/words.ts'
import { fits } from '../../../journal/events.ts'
import { TRAFFIC_KINDS } from '../../../journal/traffic.ts'
import type { Client } from '../../../tools/client/client.ts'
import { ConsumerHistory } from '../../../tools/findings/consumer-history.ts'
import { examine } from '../../../tools/findings/examine.ts'
import { listen, type Stage } from './attend.ts'
import { EventLines, isStart } from './event-lines.ts'
import { FindingLines } from './finding-lines.ts'
import { lull, SAMPLE_MS } from './lull.ts'
import { CpuPace } from './pace.ts'
import { clientOf } from './stage-client.ts'

const ROUND_MS = 500
/** Findings also appear by the passing of time, the last of them 15 minutes after its cause. */
const EXAMINE = { leastMs: 1000, mostMs: 60_000, untilMs: 17 * 60_000 }
/** A start that skips records gets the two examinations that a finding needs, from a larger share of a core. */
const URGENT = { examinations: 2, share: 0.05 }
/** A working application causes these all the time. They are news only after a pause. */
const TRAFFIC = {
  kinds: new Set([...TRAFFIC_KINDS, 'looked-up', 'listed']),
  pauseMs: 5000,
}

/** Logs the created topics, the starts of groups and the findings of a cluster. It sleeps while nothing happens. */
export class Narrator {
  readonly findings = new FindingLines()
  readonly #stage: Stage
  readonly #events: EventLines
  readonly #paces = { read: new CpuPace(), examine: new CpuPace(), urgent: new CpuPace(URGENT.share) }
  #source: { readonly client: Client; readonly consumers: ConsumerHistory } | undefined
  #hasNews = true
  #newsMs = performance.now()
  #trafficMs = this.#newsMs
  #examinedMs = 0
  #urgentLeft = 0
  #wake = () => {}

  constructor(stage: Stage, readyMs: number) {
    this.#stage = stage
    this.#events = new EventLines(readyMs)
  }

  async run(): Promise<void> {
    const { end } = this.#stage
    while (!end.hasBegun) {
      try {
        await this.#round()
      } catch (error) {
        if (end.hasBegun) return
        if (!(error instanceof ExpectedError)) throw error
      }
      await this.#rest()
      if (this.#urgentLeft === 0) await lull()
    }
  }

  wake(): void {
    this.#noted('restarted')
  }

  async #round(): Promise<void> {
    const { logger, end } = this.#stage
    this.#hasNews = false
    // The controls may have started a broker again.
    listen(this.#stage, this.#noted)
    const isDue = performance.now() >= this.#examineMs
    const pace = this.#examinePace
    if (isDue) {
      this.#examinedMs = performance.now()
      this.#urgentLeft = Math.max(0, this.#urgentLeft - 1)
    }
    const { client, consumers } = this.#connect()
    await this.#paces.read.run(() => client.topics([]).then(() => consumers.update()))
    for (const line of this.#events.take()) logger.info(printable(line))
    if (!isDue) return
    const report = await pace.run(() => examine(client, { consumers, omitsLogged: true }))
    const lines = end.hasBegun ? [] : this.findings.take(report, performance.now())
    // A start comes before the finding that it has caused.
    if (lines.length > 0) for (const line of this.#events.take(true)) logger.info(printable(line))
    for (const { level, text } of lines) logger[level](printable(text))
  }

  #connect() {
    if (this.#source !== undefined) return this.#source
    const client = clientOf(this.#stage)
    const consumers = new ConsumerHistory(client, (events) => {
      for (const event of events) {
        this.#events.add(event)
        if (event.kind === 'began' && (event.skipped ?? event.abandoned) && isStart(event))
          this.#urgentLeft = URGENT.examinations
        if (this.#stage.hasOthers && fits(event, {})) this.#noted(event.kind)
      }
    })
    this.#source = { client, consumers }
    return this.#source
  }

  readonly #noted = (kind: string): void => {
    const nowMs = performance.now()
    if (TRAFFIC.kinds.has(kind)) {
      const pauseMs = nowMs - this.#trafficMs
      this.#trafficMs = nowMs
      if (pauseMs < TRAFFIC.pauseMs) return
    }
    this.#newsMs = nowMs
    if (!this.#hasNews) this.#wake()
    this.#hasNews = true
  }

  /** The time of the next examination. The pauses grow with the time since the last news. */
  get #examineMs(): number {
    if (this.#examinedMs - Math.max(this.#newsMs, this.#trafficMs) > EXAMINE.untilMs) return Number.POSITIVE_INFINITY
    const quietMs = this.findings.isWaiting || this.#urgentLeft > 0 ? 0 : this.#examinedMs - this.#newsMs
    const pauseMs = Math.min(Math.max(quietMs, EXAMINE.leastMs), EXAMINE.mostMs)
    return Math.max(this.#examinedMs + pauseMs, this.#examinePace.dueMs)
  }

  get #examinePace(): CpuPace {
    return this.#urgentLeft > 0 ? this.#paces.urgent : this.#paces.examine
  }

  /**
   * Ends one sample of `lull` before the next round is due. The brokers of other processes cannot wake the narrator, so
   * it asks them in each round.
   */
  async #rest(): Promise<void> {
    if (this.#urgentLeft > 0) return sleep(Math.max(ROUND_MS, this.#paces.urgent.dueMs - performance.now())).over
    await sleep(Math.max(ROUND_MS, this.#paces.read.dueMs - performance.now()) - SAMPLE_MS).over
    if (this.#hasNews || this.#events.isWaiting || this.#stage.hasOthers) return
    const { over, wake } = sleep(this.#examineMs - performance.now() - SAMPLE_MS)
    this.#wake = wake
    await over
  }
}

function sleep(forMs: number): { over: Promise<void>; wake(): void } {
  let wake = () => {}
  const over = new Promise<void>((resolve) => {
    const timer = Number.isFinite(forMs) ? setTimeout(resolve, Math.max(0, forMs) + 1).unref() : undefined
    wake = () => resolve(clearTimeout(timer))
  })
  return { over, wake }
}
