import type { System } from '../ports.ts'
import { pause } from '../time.ts'
import { SHARED_MS } from './turn-times.ts'

const LONGEST_PAUSE_MS = 50

/**
 * Keeps the schema registry from blocking the broker's Kafka clients. All registry requests share one time budget. When
 * the budget is used up, the registry requests pause for at most LONGEST_PAUSE_MS.
 */
export class TimeSlicer {
  readonly #system: Pick<System, 'clock' | 'timers'>
  #usedMs = 0
  #paused: Promise<void> | undefined

  constructor(system: Pick<System, 'clock' | 'timers'>) {
    this.#system = system
  }

  async run<T>(step: () => T): Promise<T> {
    while (this.#paused) await this.#paused
    const { clock } = this.#system
    const startMs = clock.monotonicMs()
    try {
      return step()
    } finally {
      this.#usedMs += clock.monotonicMs() - startMs
      if (this.#usedMs >= SHARED_MS.registry) this.#pause()
    }
  }

  /**
   * Pauses the schema registry's work, so that the event loop can serve Kafka clients. The more the registry has
   * exceeded its time slice, the longer the pause, up to LONGEST_PAUSE_MS.
   */
  #pause(): void {
    const ms = Math.min(Math.ceil(this.#usedMs - SHARED_MS.registry), LONGEST_PAUSE_MS)
    this.#usedMs = 0
    this.#paused = pause(this.#system.timers, ms).then(() => {
      this.#paused = undefined
    })
  }
}
