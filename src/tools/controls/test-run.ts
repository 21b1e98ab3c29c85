import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { endOfTurn } from '../../base/time.ts'
import type { InitialData } from '../initial-data/initial-data.ts'
import { Waits } from '../local-cluster/waits.ts'
import type { Idleness } from './application/idleness.ts'
import type { IdleWaitOptions, TestControls } from './controls.ts'
import type { DataClaim } from './isolation/data-claim.ts'
import type { HealthSources } from './isolation/service-health.ts'
import type { TestNotes } from './isolation/test-notes.ts'
import type { Report } from './report/report.ts'

const WRITTEN_WITHIN_MS = 2000

/** What holds for the waits that lack these options. */
export interface WaitDefaults {
  readonly timeoutMs: number | undefined
  quietMs?: number | undefined
  /** Whether the running test is strict. */
  isStrict?: boolean
  idleness?: Idleness
}

/** What the fixtures for test runners need beyond the public controls. */
export interface TestRun {
  readonly sources: HealthSources
  readonly system: System
  readonly notes: TestNotes
  readonly defaults: WaitDefaults
  readonly data: DataClaim
  initialData(): InitialData
  /** The control of that name, for services of which this process has no fixture. */
  waitForIdle(options: IdleWaitOptions, idleness: Idleness): Promise<void>
  /** Makes all waits fail within the milliseconds that `leftMs` returns, unless it returns undefined. */
  limitWaits(leftMs: () => number | undefined): void
  /** Warns of each wait that is pending, so that the report has it. */
  reportPending(): void
  /**
   * Returns what to call at the end of a test that begins now. That lets its writes finish, and rejects its other calls
   * that are pending, so that a forgotten `await` does not reach into the next test.
   */
  beginTest(): () => Promise<void>
  finishWrites(): Promise<void>
  /** Ends the faults and the chaos run, and heals and starts all nodes. */
  mend(): Promise<void>
  /** Notes what the broker has seen until now. */
  report(): Promise<Report>
  /** Rejects with `text` if `work` takes longer than this. */
  within<T>(limitMs: number, work: Promise<T>, text: () => string): Promise<T>
  warn(text: string): void
  monotonicMs(): number
}

/** By `faults`, which stays the same object when the controls are copied into a running broker. */
export const testRuns = new WeakMap<TestControls['faults'], TestRun>()

interface TestRunOptions
  extends Pick<
    TestRun,
    'sources' | 'system' | 'notes' | 'defaults' | 'data' | 'initialData' | 'report' | 'waitForIdle'
  > {
  readonly logger: Pick<Logger, 'warn'>
  /** Whether a call of `produce` has not ended. */
  isWriting(): boolean
  endDisruptions(): Promise<void>
}

export function createTestRun({ logger, isWriting, endDisruptions, ...given }: TestRunOptions): TestRun {
  const { sources, system } = given
  const { waits, faultyNodes } = sources.view
  // The start or stop of one service goes on when the crash of another fails the waits of the test.
  const ownWaits = new Waits(system.timers, (text) => logger.warn(text))
  const finishWrites = async (): Promise<void> => {
    await endOfTurn(system.timers)
    await waits.atMost(WRITTEN_WITHIN_MS, () => !isWriting())
  }
  return {
    ...given,
    finishWrites,
    limitWaits: (leftMs) => {
      waits.leftMs = ownWaits.leftMs = leftMs
    },
    reportPending: () => waits.reportPending(),
    beginTest: () => {
      const abort = waits.scope(' at the end of the test, which may lack an await')
      return () => finishWrites().then(abort)
    },
    mend: async () => {
      await endDisruptions()
      if (faultyNodes?.describe()) await faultyNodes.repair()
    },
    within: (timeoutMs, work, text) => ownWaits.for(work, text, { timeoutMs }),
    warn: logger.warn,
    monotonicMs: () => system.clock.monotonicMs(),
  }
}
