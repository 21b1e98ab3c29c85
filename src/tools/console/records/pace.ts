import type { System } from '../../../base/ports.ts'
import { Slices } from '../../../base/scheduling/slices.ts'
import { SLICE_MS } from '../../../base/scheduling/turn-times.ts'

/** The number of records or headers that a loop processes before it calls `rest` to let the event loop run. */
export const RECORDS_PER_STEP = 256

/**
 * Splits the reading of records into time slices, so that other tasks on the event loop are not kept waiting for long.
 */
export interface ScanPace {
  /** True if the loop that reads records has run for its allowed time, and should call `rest` to yield. */
  readonly isDue: boolean
  /** Lets the event loop do other work if the current slice of time is used up. */
  rest(): Promise<void>
}

/**
 * Returns a ScanPace, which tells a long loop when to yield to the event loop. The loop yields sooner if a broker
 * serves its clients on the same event loop (`isOnBrokerLoop`).
 */
export function paceOf(system: System, isOnBrokerLoop: boolean): ScanPace {
  const slices = new Slices(system, isOnBrokerLoop ? SLICE_MS.scanBesideBroker : SLICE_MS.scanElsewhere)
  return {
    get isDue() {
      return slices.isOver
    },
    async rest() {
      if (slices.isOver) await slices.rest()
    },
  }
}
