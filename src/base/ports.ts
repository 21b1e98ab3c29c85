import type { Disk } from './disk.ts'
import type { Network } from './network.ts'
import type { OpenObjectStore } from './object-store.ts'
import type { Random } from './random.ts'
import type { Clock, Timers } from './time.ts'
import type { WorkLimits } from './work-limits.ts'

/**
 * The broker's interfaces to the outside world, such as the disk, the network and the clock. A simulator can supply its
 * own implementations.
 */
export interface System {
  clock: Clock
  timers: Timers
  random: Random
  disk: Disk
  network: Network
  /** Only a broker with tiered storage needs this. */
  openObjectStore?: OpenObjectStore | undefined
  /** The id of the first request on each connection; 0 by default. The simulator begins just before the wrap. */
  firstCorrelationId?: number | undefined
  limits?: WorkLimits | undefined
  /** Without it, the event loop does the work of the codec threads. */
  openThread?: (<Request, Response>(program: ThreadProgram) => WorkerThread<Request, Response>) | undefined
  /** Returns undefined unless the buffers of sockets count towards a memory limit, as in cgroup v2. */
  socketCharge?: (() => SocketCharge | undefined) | undefined
}

export interface ThreadProgram {
  /** The name of the thread, which selects its bundled script: `dist/program/NAME-thread.cjs`. */
  readonly name: string
  /**
   * The path of the thread's script, relative to `src`. It is used when the code is not bundled, as in tests and
   * benchmarks.
   */
  readonly unbundled: string
}

/** A thread that starts at its first call. */
export interface WorkerThread<Request, Response> {
  /** Rejects if the thread cannot start, or ends before it has answered. */
  call(request: Request): Promise<Response>
  end(): Promise<void>
}

export interface SocketCharge {
  readonly limitBytes: number
  /** Returns what all processes under the limit use now, without the page cache. */
  read(): { readonly socketBytes: number; readonly processBytes: number }
}
