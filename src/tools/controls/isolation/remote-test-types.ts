// These types are published with the package, so this file must not import the broker's implementation.

export interface BeginTestOptions {
  /** The name of the test, for messages. */
  readonly title?: string | undefined
  /** Group ids to declare as services, beside those that `waitForGroup` has declared. */
  readonly services?: readonly string[] | undefined
  /** How long a service may take to get its partitions. */
  readonly timeoutMs?: number | undefined
  /** What the test begins with: by default a clear if there are services, and otherwise a reset. It then has the seeds. */
  readonly between?: 'clear' | 'reset' | undefined
  /** Whether a warning that tests may affect each other fails this test. Default: true if there are services. */
  readonly strict?: boolean | undefined
}

export interface EndTestOptions {
  /** Whether the test has failed already. */
  readonly failed?: boolean | undefined
  /** The time without writes that must follow the commits: by default 100, and 0 after a reset without services. */
  readonly quietMs?: number | undefined
}

export interface TestSummary {
  /** The warnings that no earlier call has returned. */
  readonly warnings: string[]
  /** Null unless the test has failed, and has used the broker. */
  readonly report: string | null
}

export interface TestEnd extends TestSummary {
  /** The message with which the test must fail, if a service has crashed, or a strict test is in doubt. */
  readonly failure: string | null
  readonly crashed: string[]
  /** The services whose work may reach into the next test. */
  readonly unfinished: string[]
  /** Whether a caller that can restart the services should do so. */
  readonly needsRestart: boolean
}
