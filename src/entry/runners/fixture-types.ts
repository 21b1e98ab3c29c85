// These types are published with the package, so this file must not import the broker's implementation.

import type { Duration } from '../../base/temporal.ts'

/** Stops a service. */
export type StopService = (() => unknown) | AsyncDisposable

/** Environment variables. `undefined` removes one. */
export type Variables = Readonly<Record<string, string | undefined>>

export type Environment<Running> = Variables | ((running: Running) => Variables | Promise<Variables>)

/** TypeScript infers the result of a `start` with an untyped parameter only after it has checked `stop` and `ready`. */
// biome-ignore lint/suspicious/noExplicitAny: with `unknown`, those functions would not compile
type IfKnown<Instance> = unknown extends Instance ? any : Instance

interface ServiceBase<Running, Instance> {
  /** The ids of its consumer groups, or patterns for them. The fixture waits for their partitions and commits. */
  groups?: readonly (string | RegExp)[]
  /** A URL that must answer with a status below 500, or a function that must neither throw nor return false. It is tried for 60 seconds. */
  ready?: string | URL | ((instance: IfKnown<Instance>, running: Running) => unknown)
  /**
   * Says that the service has no work left beyond its uncommitted records, such as rows in an outbox. It is a function
   * that returns true or false, or a URL that answers 200 or 503, or `true` if the service finishes all work before it
   * commits. If each service has it, `waitForIdle` and the end of a test need no quiet time.
   *
   * With it, as for a service that is a function, `groups` is by default the name of the service, and a function without
   * parameters that `start` returns stops it.
   */
  idle?: true | string | URL | ((instance: IfKnown<Instance>, running: Running) => boolean | PromiseLike<boolean>)
}

/** A service in the process of the tests. */
export interface StartedService<Running, Instance = unknown> extends ServiceBase<Running, Instance> {
  start(running: Running): Instance | PromiseLike<Instance>
  /** Without it, an `AsyncDisposable` is disposed of, and any other instance is never stopped or replaced. */
  stop?(instance: IfKnown<Instance>): unknown
  command?: undefined
}

export interface RunningCommand {
  readonly pid: number
  /** Its standard output and standard error. Of a longer text, at least the last 8 million characters are kept. */
  readonly output: string
  /** The part of `output` since the current test has begun. */
  readonly testOutput: string
}

/** A service in a process of its own, which finds the broker in `KAFKA_BOOTSTRAP_SERVERS`. */
export interface CommandService<Running> extends ServiceBase<Running, RunningCommand> {
  /** A line for the shell, or a program and its arguments. A stop sends SIGTERM, and SIGKILL after 5 seconds. */
  command: string | readonly string[]
  cwd?: string | URL
  env?: Environment<Running>
  start?: undefined
}

/** Starts a service whose name is its group id, and returns what stops it. */
interface StartService<Running> {
  (running: Running): StopService | Promise<StopService>
  command?: undefined
}

export type ServiceOption<Running, Instance = unknown> =
  StartService<Running> | StartedService<Running, Instance> | CommandService<Running>

export interface FixtureOptions<Running, Name extends string = string, Instances = Record<Name, unknown>> {
  /**
   * The services of the application, by name. A test during which one crashes fails, and the next test gets a new
   * instance.
   *
   * They start in this order, each after the former one is `ready`. A group has 10 seconds to join, or 60 if its service
   * is a command. The services with groups stop first, and then the others in reverse order.
   */
  services?: { readonly [One in keyof Instances]: ServiceOption<Running, Instances[One]> }
  /** Variables that `process.env` has from before the start of the services to the end. */
  env?: Environment<Running>
  /**
   * What happens between two tests. `clear` empties the topics while the services run. `reset` stops them, returns to
   * the state after the start, and starts them again. With `nothing`, tests may run concurrently. The default is `reset`
   * with seeds or `load`, and otherwise `clear`.
   */
  between?: 'clear' | 'reset' | 'nothing'
  /**
   * The time without writes for which the end of a test waits, and the default of `waitForIdle`. Without it, the end of a
   * test waits 100 ms if a service without `idle` is a command or has no group.
   */
  quietMs?: Duration
  /** Whether a warning that tests may affect each other fails the test that causes it. Default: true with services. */
  strict?: boolean
}

/** Lets a test stop a service on purpose. The next test gets it running again. */
export interface ServiceControls<Instance = unknown> {
  /** What its latest `start` has returned. */
  readonly instance: Instance
  stop(): Promise<void>
  /** Ends the processes of a `command` without notice. */
  kill(): Promise<void>
  /** Resolves when it is ready, and its groups have their partitions. Does nothing if the service runs. */
  start(): Promise<void>
}

/** Lets TypeScript infer the type of the option `services`, without accepting a misspelt key because that type has it. */
export type Inferring<Given> = [Given] extends [never] ? { services?: Given } : unknown

/** The types of `instance` for the option `services`. */
export type InstancesOf<Given> = {
  [One in keyof Given]: Given[One] extends { start(running: never): infer Result }
    ? Awaited<Result>
    : Given[One] extends { command: string | readonly string[] }
      ? RunningCommand
      : unknown
}

type Services<Instances> = { readonly [One in keyof Instances]: ServiceControls<Instances[One]> }

export interface BrokerContext<Running, Name extends string = string, Instances = Record<Name, unknown>> {
  broker: Running
  services: Services<Instances>
}

export interface ClusterContext<Running, Name extends string = string, Instances = Record<Name, unknown>> {
  cluster: Running
  services: Services<Instances>
}

/** The members of `test` through which hooks and plain tests reach the context. */
export type ForHooks<Context> = Readonly<Context> & {
  /** Resolves with the context, also in a hook that the runner calls before the fixture's own has ended. */
  started(): Promise<Context>
}

/** The `test` of Jest, whose function gets the context as its last argument. */
export interface JestTest<Context> {
  (name: string, body: (context: Context) => unknown, timeoutMs?: number): void
  each<Row extends readonly [unknown, ...unknown[]]>(
    table: readonly Row[],
  ): (name: string, body: (...args: [...Row, Context]) => unknown, timeoutMs?: number) => void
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

/** The `test` of node:test or tap, whose context has more members. */
export interface Subtest<Context, Options, Result = void> {
  (name: string, body?: (context: WithSubtests<Context, Options, Result>) => unknown): Promise<Result>
  (name: string, options: Options, body?: (context: WithSubtests<Context, Options, Result>) => unknown): Promise<Result>
}

type WithSubtests<Context, Options, Result> = { test: Subtest<Context, Options, Result> } & Context

export interface NodeTest<Context, Options, Result = void> extends Subtest<Context, Options, Result> {
  readonly only: NodeTest<Context, Options, Result>
  readonly skip: NodeTest<Context, Options, Result>
  readonly todo: NodeTest<Context, Options, Result>
}
