import { DiskError } from '../../src/base/disk.ts'
import type { LogEvent, LogFields } from '../../src/base/logger.ts'
import { loopTurn } from '../../src/base/system/time.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import type { DiskOperation } from '../../src/testing/memory-disk.ts'
import { MemoryNetwork } from '../../src/testing/memory-network.ts'
import { MemoryBucket } from '../../src/testing/memory-object-store.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { INJECTED } from './dir-fault.ts'
import { SimNode, type SimNodeOptions } from './sim-node.ts'
import { Trace } from './trace.ts'
import { drawTraits, NO_TRAITS, type Traits } from './traits.ts'
import { Violation } from './violation.ts'

/**
 * The minimum size of a file range that a simulated socket sends straight from a segment file. Smaller ranges are
 * copied into buffers first. The threshold is low, so that a simulation exercises both paths.
 */
const MIN_RANGE_BYTES = 512

/** Gives the section `settings` of the traits a generator that no other section draws from. */
const SETTINGS_SALT = 0x5e771265

export const USUAL_JITTER_MS = 2

/** The simulator yields to the real event loop of Node.js each time it has simulated this many milliseconds. */
const SLICE_MS = 250

/** The events of nodes that the simulator counts, with the names of their counts. */
const COUNTED_EVENTS: Partial<Record<LogEvent, string>> = {
  'copy-anew': 'copies anew',
  'loss-set-aside': 'losses set aside',
  'precaution-set-aside': 'precautions set aside',
  'step-back': 'step-backs',
  compaction: 'compactions',
  'doubtful-gap': 'doubtful gaps',
  truncation: 'truncations',
  'truncation-given-up': 'truncations that are given up',
}

export interface NodeEvent {
  readonly node: SimNode
  readonly event: LogEvent
  readonly message: string
  readonly fields: LogFields
}

/** Verifies invariants of the cluster each time the simulation has advanced. */
export interface Checker {
  /**
   * Checks the invariants, and throws a Violation if one is broken. `touched` holds the nodes that have run code since
   * the last call.
   */
  check(touched: ReadonlySet<SimNode>): void
}

/**
 * Holds the machines, the network and the clock of one simulation run. Everything that happens in the run is determined
 * by a random seed.
 */
export class World {
  readonly time = new ManualTime()
  readonly random: SeededRandom
  /** All that concerns codec threads is drawn from this, so a seed without them has the same course as if none had any. */
  readonly threadRandom: SeededRandom
  readonly traits: Traits
  /** In a third of the seeds, the ids of each connection wrap within its first 20 requests. */
  readonly firstCorrelationId: number
  /** See lone-cleaners.ts. */
  readonly hasLoneCleaners: boolean
  readonly network: MemoryNetwork
  readonly bucket = new MemoryBucket()
  readonly trace: Trace
  readonly nodes: SimNode[] = []
  readonly checkers: Checker[] = []
  /** Nodes that ran code since the last check. */
  readonly touched = new Set<SimNode>()
  readonly #latency: SeededRandom
  /**
   * The base latency of each network link. The key is the sender's host name, a space, and the receiver's host name.
   */
  readonly #linkMs = new Map<string, number>()
  /** Maximum random latency added to each delivery. */
  jitterMs = USUAL_JITTER_MS
  /**
   * Additional latency for one direction of a link. The key is the sender's host name, a space, and the receiver's host
   * name.
   */
  readonly extraLatencyMs = new Map<string, number>()
  /** Called for each log line and state change of a node. */
  onNodeLog: (node: SimNode, what: string, fields?: object) => void = () => {}
  /** Called before a node renames a file or directory. */
  onRename: (node: SimNode, from: string, to: string) => void = () => {}
  /** Called after a node has written to a file. */
  onWrite: (node: SimNode, path: string, buffers: readonly Uint8Array[]) => void = () => {}
  /** Called before each change of a node's disk. */
  onDiskOperation: (node: SimNode, operation: DiskOperation) => void = () => {}
  /** Called when a node has exited by itself. Returns true if that is the right answer to an injected fault. */
  explainsExit: (node: SimNode, error: Error) => boolean = () => false
  /** Called for each log line of a node. */
  readonly logReaders: ((node: SimNode, message: string, fields: Readonly<Record<string, unknown>>) => void)[] = []
  /** Checkers go by these, so that the wording of a line is free to change. */
  readonly eventReaders: ((event: NodeEvent) => void)[] = []
  mayStall = false
  stalledUntilMs = 0
  /** While true, producers send no new batches. */
  producersPaused = false
  /** The newest metadata image that any node has had, even if that node is down now. */
  newestImage: MetadataImage | undefined
  violation: Violation | undefined
  /**
   * Counts how often each kind of rare event has happened, keyed by the event's name. The counts show whether a run has
   * reached the situations that it is meant to test.
   */
  readonly counts: Record<string, number> = {}

  constructor(seed: number, { keepAll = false, hasTraits = false, hasAllTraits = false } = {}) {
    this.random = new SeededRandom(seed)
    this.threadRandom = new SeededRandom(~seed).fork()
    const apart = hasAllTraits
      ? {
          threads: this.threadRandom,
          settings: new SeededRandom(seed + SETTINGS_SALT).fork(),
          replication: new SeededRandom(seed + 2 * SETTINGS_SALT).fork(),
          backfill: new SeededRandom(seed + 3 * SETTINGS_SALT).fork(),
        }
      : {}
    this.traits = hasTraits ? drawTraits(this.random.fork(), apart) : NO_TRAITS
    this.firstCorrelationId = seed % 3 === 0 ? 2 ** 31 - 1 - (seed % 20) : 0
    this.hasLoneCleaners = seed % 2 === 1
    this.#latency = this.random.fork()
    this.trace = new Trace(() => this.time.monotonicMs(), { keepAll })
    this.network = new MemoryNetwork({
      timers: this.time,
      latencyMs: (from, to) => this.#latencyMs(from, to),
      chunkBytes: (bytes) =>
        this.traits.machines.splitsInput && this.#latency.below(16) === 0 ? 1 + this.#latency.below(bytes) : bytes,
      acceptsRange: (bytes) => bytes >= MIN_RANGE_BYTES,
    })
  }

  /** The timestamp that a producer gives a new record. */
  recordTimeMs(): number {
    return Math.floor(this.time.wallMs()) - this.traits.backfill.recordAgeMs
  }

  addNode(id: number, flags: Readonly<Record<string, string>>, options?: SimNodeOptions): SimNode {
    const node = new SimNode(this, id, flags, options)
    this.nodes.push(node)
    return node
  }

  count(event: string): void {
    this.counts[event] = (this.counts[event] ?? 0) + 1
  }

  readLogLine(node: SimNode, message: string, fields: LogFields): void {
    for (const read of this.logReaders) read(node, message, fields)
  }

  report(reported: NodeEvent): void {
    for (const read of this.eventReaders) read(reported)
    const name = COUNTED_EVENTS[reported.event]
    if (name !== undefined) this.count(name)
  }

  /** Fails the simulation run with this error, which stops the run. Only the first error is kept. */
  fail(error: unknown): void {
    if (this.violation !== undefined) return
    if (error instanceof DiskError && this.#isExpected(error)) return
    this.violation =
      error instanceof Violation
        ? error
        : new Violation('exception', error instanceof Error ? (error.stack ?? error.message) : String(error))
    this.trace.note('checker', `VIOLATION (${this.violation.kind}): ${this.violation.message}`)
  }

  /**
   * Returns whether a disk error is expected. That is the case if the simulator injected the error, or if the disk
   * operation belongs to a simulated process that has been killed.
   */
  #isExpected({ code, message, cause }: DiskError): boolean {
    this.trace.note('checker', 'unhandled disk error', { message })
    return code === 'EKILLED' || cause === INJECTED
  }

  /** Runs the simulation for `ms` milliseconds, but stops early if an invariant is violated. */
  async run(ms: number): Promise<void> {
    const untilMs = this.time.monotonicMs() + ms
    try {
      while (this.violation === undefined && this.time.monotonicMs() < untilMs) await this.#runSlice(untilMs)
    } catch (error) {
      this.fail(error)
    }
  }

  /** Simulates until `untilMs`, then yields to the real event loop, so that Node.js can report unhandled rejections. */
  async #runSlice(untilMs: number): Promise<void> {
    const endMs = Math.min(untilMs, this.time.monotonicMs() + SLICE_MS)
    await this.time.settle()
    while (this.violation === undefined && (await this.time.step(endMs))) this.#check()
    if (this.violation === undefined) await this.time.run(endMs - this.time.monotonicMs())
    await loopTurn()
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.time.after(ms, resolve))
  }

  #check(): void {
    if (this.touched.size === 0) return
    for (const { components } of this.touched) {
      const image = components?.loader.image
      if (image !== undefined && image.offset > (this.newestImage?.offset ?? -1)) this.newestImage = image
    }
    for (const checker of this.checkers) checker.check(this.touched)
    this.touched.clear()
  }

  #latencyMs(from: string, to: string): number {
    if (from === to) return 0.05
    const random = this.#latency
    const key = `${from} ${to}`
    let linkMs = this.#linkMs.get(key)
    if (linkMs === undefined) {
      linkMs = 0.2 + random.below(30) / 10
      this.#linkMs.set(key, linkMs)
    }
    return (
      linkMs +
      (this.extraLatencyMs.get(key) ?? 0) +
      (random.below(1000) / 1000) * this.jitterMs +
      (random.below(200) === 0 ? random.below(300) : 0)
    )
  }
}
