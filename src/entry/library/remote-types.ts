// These types are published with the package, so this file must not import the broker's implementation.

import type { CheckedName } from '../../api/faults/checked-name.ts'
import type { FaultOptions, HitOptions } from '../../api/faults/fault.ts'
import type { ApiName, ErrorName } from '../../api/faults/names.ts'
import type { Duration } from '../../base/temporal.ts'
import type { ChaosControls } from '../../tools/chaos/controls.ts'
import type { Activity, BrokerControls, RunningNode, TestClock, TestControls } from '../../tools/controls/controls.ts'
import type {
  BeginTestOptions,
  EndTestOptions,
  TestEnd,
  TestSummary,
} from '../../tools/controls/isolation/remote-test-types.ts'

type Promised<Method> = Method extends (...args: infer Args) => infer Result
  ? (...args: Args) => Promise<Awaited<Result>>
  : never

export interface ConnectOptions {
  /** The value of the broker's `odradek.controls.token`. */
  readonly token?: string | undefined
}

/** `await using` removes it. */
export interface RemoteFault extends AsyncDisposable {
  readonly id: number
  readonly description: string
  /** Resolves with the number of requests affected so far. */
  hits(): Promise<number>
  /** Resolves when `times` requests, by default 1, have been affected. By default it rejects after 10 seconds. */
  hit(times?: number, options?: HitOptions): Promise<void>
  hit(options: HitOptions): Promise<void>
  remove(): Promise<void>
}

export interface RemoteFaults {
  error<Api extends string, Name extends string>(
    api: CheckedName<Api, ApiName>,
    error: CheckedName<Name, ErrorName>,
    options?: FaultOptions,
  ): Promise<RemoteFault>
  delay<Api extends string>(
    api: CheckedName<Api, ApiName>,
    delayMs: Duration,
    options?: FaultOptions,
  ): Promise<RemoteFault>
  disconnect<Api extends string>(api: CheckedName<Api, ApiName>, options?: FaultOptions): Promise<RemoteFault>
  list(): Promise<RemoteFault[]>
  clear(): Promise<void>
}

type NodeAction = 'kill' | 'stop' | 'start' | 'isolate' | 'heal' | 'stall' | 'release'

export interface NodeState extends Pick<RunningNode, 'id' | 'roles' | 'port' | 'isRunning' | 'isStalled'> {
  /** Null for a node that is only a controller. */
  readonly bootstrapServers: string | null
}

/** The controls of a broker or cluster in another process. Whatever asks that process returns a promise. */
export interface RemoteControls
  extends Omit<TestControls, 'faults' | 'clock' | 'activity'>,
    ChaosControls,
    BrokerControls {
  readonly faults: RemoteFaults
  readonly clock: Pick<TestClock, 'advance'> & { now(): Promise<Date> }
  readonly activity: Pick<Activity, 'events'> & {
    readonly [Name in 'requests' | 'clients' | 'producers' | 'transactions']: Promised<Activity[Name]>
  } & { groupEvents(groupId: string): ReturnType<Promised<Activity['groupEvents']>> }
  /** Rejects if the data directory had records, and no fixture has created it. `beginTest` does so too. */
  claimData(): Promise<void>
  /** Waits until the declared services are ready, and empties the topics. Without services, it resets the broker. */
  beginTest(options?: BeginTestOptions): Promise<void>
  /** Ends the faults, and waits until the services have finished the work of the test. */
  endTest(options?: EndTestOptions): Promise<TestEnd>
  /** Returns the new warnings and the report, and waits for nothing. */
  testSummary(options?: Pick<EndTestOptions, 'failed'>): Promise<TestSummary>
  /** Lists the nodes of a cluster. */
  nodes(): Promise<NodeState[]>
  node(id: number): Record<NodeAction, () => Promise<NodeState>>
}
