import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { endOfTurn } from '../../base/time.ts'
import type { GroupSources } from './application/group-progress.ts'
import type { ServiceHealth } from './application/service-health.ts'
import type { TestControls } from './controls.ts'
import type { MessageSources } from './waits/message-waits.ts'

const WRITTEN_WITHIN_MS = 2000

/** What the fixtures for test runners need beyond the public controls. */
export interface TestRun {
  /** Makes all waits fail within the milliseconds that `leftMs` returns, unless it returns undefined. */
  limitWaits(leftMs: () => number | undefined): void
  /** Lets the declarations of these services outlast a reset. */
  keepServices(groupIds: readonly string[]): void
  /** Warns of each wait that is pending, so that the report has it. */
  reportPending(): void
  /**
   * Returns what to call at the end of a test that begins now. That lets its writes finish, and rejects its other calls
   * that are pending, so that a forgotten `await` does not reach into the next test.
   */
  beginTest(): () => Promise<void>
  /** Ends the faults and the chaos run, and heals and starts all nodes. */
  mend(): Promise<void>
  healthOf(groupIds: readonly string[], hasTestFailed: boolean): Promise<ServiceHealth[]>
  /** Rejects with `text` if `work` takes longer than this. */
  within<T>(limitMs: number, work: Promise<T>, text: string): Promise<T>
  warn(text: string): void
  monotonicMs(): number
}

/** By `faults`, which stays the same object when the controls are copied into a running broker. */
export const testRuns = new WeakMap<TestControls['faults'], TestRun>()

interface TestRunOptions {
  readonly sources: GroupSources & MessageSources
  readonly system: System
  readonly logger: Pick<Logger, 'warn'>
  /** Whether a call of `produce` has not ended. */
  isWriting(): boolean
  endDisruptions(): Promise<void>
}

export function createTestRun({ sources, system, logger, isWriting, endDisruptions }: TestRunOptions): TestRun {
  const { waits, faultyNodes } = sources.view
  return {
    limitWaits: (leftMs) => {
      waits.leftMs = leftMs
    },
    keepServices: (groupIds) => {
      sources.known.lasting = groupIds
    },
    reportPending: () => waits.reportPending(),
    beginTest: () => {
      const abort = waits.scope(' at the end of the test, which may lack an await')
      return async () => {
        await endOfTurn(system.timers)
        await waits.atMost(WRITTEN_WITHIN_MS, () => !isWriting())
        abort()
      }
    },
    mend: async () => {
      await endDisruptions()
      if (faultyNodes?.describe()) await faultyNodes.repair()
    },
    healthOf: async (...args) => (await import('./application/service-health.ts')).healthOf(sources, system, ...args),
    within: (timeoutMs, work, text) => waits.for(work, () => text, { timeoutMs }),
    warn: logger.warn,
    monotonicMs: () => system.clock.monotonicMs(),
  }
}
