import { MIB } from '../byte-size.ts'
import type { Logger } from '../logger.ts'
import {
  BUDGETS,
  type Budget,
  type Household,
  limitOf,
  maxReplicasOf,
  neededBytes,
  neededHeapBytes,
  splitOf,
} from './table.ts'

export const MEMORY_KEY = 'odradek.memory.max.bytes'
/** A lower value of the key is a mistake of the unit. */
export const LEAST_MEMORY_BYTES: number = 64 * MIB
const HEAP_REMEDY = 'set --max-old-space-size in NODE_OPTIONS'

export interface NodeMemoryOptions
  extends Pick<Household, 'bytes' | 'v8Bytes'>,
    Partial<Omit<Household, 'bytes' | 'v8Bytes' | 'replicas'>> {
  /** Limits that the user has set, in place of those of the table. */
  readonly chosen?: Readonly<Partial<Record<Budget, number>>>
}

/** The budgets of one node. Their limits follow the number of its replicas, so ask for a limit at each use. */
export class NodeMemory {
  readonly #home: { -readonly [Key in keyof Household]: Household[Key] }
  readonly #chosen: NonNullable<NodeMemoryOptions['chosen']>
  readonly #meters = new Map<Budget, (() => number)[]>()
  #split: ReturnType<typeof splitOf>
  #warnedReplicas = 0
  #countReplicas = (): number => 0

  constructor({ chosen = {}, ...home }: NodeMemoryOptions) {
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
    this.#split = splitOf(this.#home)
  }

  get household(): Household {
    const replicas = this.#countReplicas()
    if (replicas !== this.#home.replicas) {
      this.#home.replicas = replicas
      this.#split = splitOf(this.#home)
    }
    return this.#home
  }

  get maxReplicas(): number {
    return maxReplicasOf(this.#home)
  }

  followReplicas(count: () => number): void {
    this.#countReplicas = count
  }

  limitOf(name: Budget): number {
    const home = this.household
    return this.#chosen[name] ?? limitOf(name, home, this.#split)
  }

  /** Returns the part of its full size that a budget has. It shrinks the limits that count things instead of bytes. */
  scaleOf(name: 'sessions' | 'httpBodies' | 'caches' | 'diagnostics' | 'compactionKeys'): number {
    return this.limitOf(name) / ((BUDGETS[name] as { full: number }).full * MIB)
  }

  /** Adds a holder of a budget, for the metrics. */
  meter(name: Budget, heldBytes: () => number): void {
    this.#meters.set(name, [...(this.#meters.get(name) ?? []), heldBytes])
  }

  useOf(name: Budget): number {
    return (this.#meters.get(name) ?? []).reduce((sum, heldBytes) => sum + heldBytes(), 0)
  }

  /** Call this before replicas are loaded. */
  warnOfShortage(replicas: number, logger: Logger): void {
    if (replicas <= Math.max(this.maxReplicas + INTERNAL_REPLICAS, this.#warnedReplicas)) return
    this.#warnedReplicas = replicas
    const [has, needs] = [Math.floor(this.#home.bytes / MIB), Math.ceil(neededBytes(this.#home, replicas) / MIB)]
    const lack =
      needs > has
        ? `at least ${needs} MiB of memory, but its process has ${has} MiB`
        : `a heap of at least ${Math.ceil(neededHeapBytes(this.#home, replicas) / MIB)} MiB`
    const remedy = needs > has ? `give it more memory, and raise ${MEMORY_KEY} if that is set` : HEAP_REMEDY
    logger.warn(
      `the ${replicas} replicas of this broker need ${lack}. It loads them, and may run out of memory: ${remedy}`,
    )
  }
}

/** A full broker still accepts this many replicas of internal topics, without which groups and transactions fail. */
export const INTERNAL_REPLICAS = 256
