// These types are published with the package, so this file must not import the broker's implementation.

/** Stops a service. */
export type StopService = (() => unknown) | AsyncDisposable

export interface FixtureOptions<Running, GroupId extends string = string> {
  /**
   * For each group id, a function that starts the service with that group, and returns what stops it. A test during
   * which a service crashes fails, and the next test gets a new instance.
   */
  services?: Readonly<Record<GroupId, (running: Running) => StopService | Promise<StopService>>>
  /**
   * What happens between two tests. `clear`, the default, empties the topics while the services run. `reset` stops them,
   * returns to the state after the start, and starts them again. With `nothing`, tests may run concurrently.
   */
  between?: 'clear' | 'reset' | 'nothing'
}

/** Lets a test stop a service on purpose. The next test gets it running again. */
export interface ServiceControls {
  stop(): Promise<void>
  /** Resolves when its group has its partitions. Does nothing if the service runs. */
  start(): Promise<void>
}

export interface BrokerContext<Running, GroupId extends string = string> {
  broker: Running
  services: Readonly<Record<GroupId, ServiceControls>>
}

export interface ClusterContext<Running, GroupId extends string = string> {
  cluster: Running
  services: Readonly<Record<GroupId, ServiceControls>>
}

/** The `test` of Jest, whose function gets the context as its last argument. */
export interface JestTest<Context> {
  (name: string, body: (context: Context) => unknown, timeoutMs?: number): void
  each<Row>(
    table: readonly Row[],
  ): (name: string, body: (...args: [...RowArguments<Row>, Context]) => unknown, timeoutMs?: number) => void
  readonly only: JestTest<Context>
  readonly skip: JestTest<Context>
  readonly failing: JestTest<Context>
  readonly concurrent: JestTest<Context>
  todo(name: string): void
}

type RowArguments<Row> = Row extends readonly unknown[] ? Row : [Row]

/** The `test` of node:test, whose context has more members. */
export interface NodeTest<Context, Options> {
  (name: string, body?: (context: Context) => unknown): Promise<void>
  (name: string, options: Options, body?: (context: Context) => unknown): Promise<void>
  readonly only: NodeTest<Context, Options>
  readonly skip: NodeTest<Context, Options>
  readonly todo: NodeTest<Context, Options>
}
