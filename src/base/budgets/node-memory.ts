import { MIB } from '../byte-size.ts'
import type { Logger } from '../logger.ts'
import type { Clock } from '../time.ts'
import { Borrowing } from './borrowing.ts'
import {
  BUDGETS,
  type Budget,
  type Household,
  maxReplicasOf,
  neededBytes,
  neededHeapBytes,
  REPLICA_BYTES,
  REPLICA_KERNEL_BYTES,
  STORED_COST,
  shareOf,
  splitOf,
} from './table.ts'

export const MEMORY_KEY = 'odradek.memory.max.bytes'
/** A lower value of the key is a mistake of the unit. */
export const LEAST_MEMORY_BYTES: number = 64 * MIB
const MEMORY_REMEDY = `give it more memory, and raise ${MEMORY_KEY} if that is set`
const HEAP_REMEDY = 'set --max-old-space-size in NODE_OPTIONS'
/** What the budgets hold is counted at most this often. Memory is ample where all buffers have their full size. */
const RECOUNT_MS = { usual: 100, ample: 1000 }
/** The state that a broker loads again at its start, and does not drop to make room for replicas. */
const LASTING: readonly Budget[] = ['schemas', 'groups', 'transactionalIds', 'producerIds']
/** That state lowers the limit of replicas in steps of this part of the memory, since each step is a metadata record. */
const REPLICA_STEP = 1 / 64

export interface NodeMemoryOptions
  extends Pick<Household, 'bytes' | 'v8Bytes'>,
    Partial<Omit<Household, 'bytes' | 'v8Bytes' | 'replicas'>> {
  /** Limits that the user has set, in place of those of the table. */
  readonly chosen?: Readonly<Partial<Record<Budget, number>>>
  /** Without a clock, the budgets are counted only when the number of replicas changes. */
  readonly clock?: Pick<Clock, 'monotonicMs'> | undefined
  /** True if the kernel kills the process when it takes more than `bytes`. */
  readonly isEnforced?: boolean
}

/** The budgets of one node. Their limits follow its replicas and what the budgets hold, so ask for a limit at each use. */
export class NodeMemory {
  readonly #home: { -readonly [Key in keyof Household]: Household[Key] }
  readonly #chosen: NonNullable<NodeMemoryOptions['chosen']>
  readonly #meters = new Map<Budget, (() => number)[]>()
  #split: ReturnType<typeof splitOf>
  readonly #clock: NodeMemoryOptions['clock']
  readonly #isEnforced: boolean
  #counted: Borrowing | undefined
  #countedMs = 0
  #lastingBytes = 0
  /** Called when stored state has lowered `maxReplicas`. */
  onFewerReplicas: (() => void) | undefined
  #warnedReplicas = 0
  #countReplicas = (): number => 0

  constructor({ chosen = {}, clock, isEnforced = false, ...home }: NodeMemoryOptions) {
    this.#home = {
      nodes: 1,
      brokers: 1,
      isTiered: false,
      expectedV8Bytes: Number.POSITIVE_INFINITY,
      schemasBytes: () => 0,
      replicas: 0,
      ...home,
    }
    this.#chosen = chosen
    this.#clock = clock
    this.#isEnforced = isEnforced
    this.#split = splitOf(this.#home)
  }

  get household(): Household {
    const replicas = this.#countReplicas()
    if (replicas !== this.#home.replicas) {
      this.#home.replicas = replicas
      this.#split = splitOf(this.#home)
      this.#counted = undefined
    }
    return this.#home
  }

  get maxReplicas(): number {
    this.#maybeCount()
    return maxReplicasOf(this.#home, this.#lastingBytes)
  }

  followReplicas(count: () => number): void {
    this.#countReplicas = count
  }

  limitOf(name: Budget): number {
    if (name === 'replicas') return this.maxReplicas * REPLICA_BYTES
    return this.#chosen[name] ?? this.#maybeCount().limitOf(name)
  }

  /** Returns the limit that a budget has without borrowing. */
  shareOf(name: Budget): number {
    return shareOf(name, this.household, this.#split)
  }

  /**
   * Returns how much loaded state does not count against the clients of a budget. It may come from a failed broker, or
   * from a time before features were turned on.
   */
  inheritableOf(name: Budget): number {
    return this.shareOf(name) + (this.#home.featureBytes ?? 0) / STORED_COST / this.#home.nodes
  }

  get hasBorrowedFromFeatures(): boolean {
    return this.#maybeCount().hasBorrowedFromFeatures
  }

  /**
   * Returns whether a feature that only looks must do without `bytes`: the limit is enforced or stored data has taken
   * memory of the features, and the process really has no room for that much more.
   * @param usedBytes returns the memory of the process, or undefined if that is unknown
   */
  displaces(bytes: number, usedBytes: () => number | undefined): boolean {
    const used = this.#isEnforced || this.hasBorrowedFromFeatures ? usedBytes() : undefined
    const { brokers, replicas, bytes: allBytes } = this.#home
    return used !== undefined && used + brokers * replicas * REPLICA_KERNEL_BYTES + bytes > allBytes
  }

  /** Says why something has given way, and what to do. */
  displacementOf(what: string): string {
    return (
      `This node has no memory for ${what}, because partitions, groups, producers and schemas come first in its ` +
      `${Math.floor(this.#home.bytes / MIB)} MiB. Clients are not affected. To end this, ${MEMORY_REMEDY}.`
    )
  }

  #maybeCount(): Borrowing {
    const home = this.household
    const nowMs = this.#clock?.monotonicMs() ?? 0
    const intervalMs = this.#split.growth < 1 ? RECOUNT_MS.usual : RECOUNT_MS.ample
    if (this.#counted !== undefined && nowMs - this.#countedMs < intervalMs) return this.#counted
    this.#counted = new Borrowing(home, this.#split, (name) => this.useOf(name))
    this.#noteLasting(this.#counted.heldBy(LASTING))
    this.#countedMs = this.#clock?.monotonicMs() ?? 0
    return this.#counted
  }

  #noteLasting(bytes: number): void {
    const growth = bytes - this.#lastingBytes
    if (Math.abs(growth) < REPLICA_STEP * Math.min(this.#home.bytes, this.#home.expectedV8Bytes)) return
    this.#lastingBytes = bytes
    if (growth > 0) this.onFewerReplicas?.()
  }

  /** Returns the part of its full size that a budget has. It shrinks the limits that count things instead of bytes. */
  scaleOf(name: 'sessions' | 'httpBodies' | 'caches' | 'diagnostics' | 'compactionKeys'): number {
    return this.limitOf(name) / ((BUDGETS[name] as { full: number }).full * MIB)
  }

  /** Adds a holder of a budget. */
  meter(name: Budget, heldBytes: () => number): void {
    this.#meters.getOrInsert(name, []).push(heldBytes)
  }

  useOf(name: Budget): number {
    return (this.#meters.get(name) ?? []).reduce((sum, heldBytes) => sum + heldBytes(), 0)
  }

  /** Call this before replicas are loaded. */
  warnOfShortage(replicas: number, logger: Logger): void {
    if (replicas <= Math.max(maxReplicasOf(this.#home) + INTERNAL_REPLICAS, this.#warnedReplicas)) return
    this.#warnedReplicas = replicas
    const [has, needs] = [Math.floor(this.#home.bytes / MIB), Math.ceil(neededBytes(this.#home, replicas) / MIB)]
    const lack =
      needs > has
        ? `at least ${needs} MiB of memory, but its process has ${has} MiB`
        : `a heap of at least ${Math.ceil(neededHeapBytes(this.#home, replicas) / MIB)} MiB`
    const remedy = needs > has ? MEMORY_REMEDY : HEAP_REMEDY
    logger.warn(
      `the ${replicas} replicas of this broker need ${lack}. It loads them, and may run out of memory: ${remedy}`,
    )
  }
}

/** A full broker still accepts this many replicas of internal topics, without which groups and transactions fail. */
export const INTERNAL_REPLICAS = 256
