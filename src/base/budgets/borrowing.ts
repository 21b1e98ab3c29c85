// Lets a budget use what the others leave empty (ADR 37).
import { MIB } from '../byte-size.ts'
import {
  BUDGETS,
  type Budget,
  copiesOf,
  FEW_REPLICAS,
  type HeapRow,
  type Household,
  heapBesideReplicas,
  LEAST_HEAP_BYTES,
  leastOf,
  lendableBytes,
  type OutsideRow,
  partOfHeap,
  type Split,
  STORED_COST,
  shareOf,
} from './table.ts'

/** A buffer may borrow up to its full size in this much memory, and in proportion in less. */
const FULL_BUFFERS_BYTES = 2048 * MIB
/** The memory for one byte in a buffer, with its copies and its garbage. */
const BUFFER_COST = 2
/** One buffer borrows at most this part of the empty memory, since several may fill before the next count. */
const PART_OF_EMPTY = 1 / 4
/** An empty budget on the heap keeps this part of its share. */
const KEPT_PART = 1 / 4
/**
 * The stored state of a node borrows from the features only up to this size, which holds a usual application. So a
 * flood of groups is refused before it has displaced the console that would show it.
 */
const USUAL_STORED_BYTES = 24 * MIB

const namesIn = (place: string): Budget[] =>
  (Object.keys(BUDGETS) as Budget[]).filter((name) => BUDGETS[name].place === place)
const STORED = namesIn('heap')
const BUFFERS = namesIn('outside')

/** The limits that follow from what the budgets of a node hold. An instance serves for one count. */
export class Borrowing {
  readonly #home: Household
  readonly #split: Split
  readonly #count: (name: Budget) => number
  readonly #held = new Map<Budget, number>()
  readonly #limits = new Map<Budget, number>()

  constructor(home: Household, split: Split, heldBytes: (name: Budget) => number) {
    this.#home = home
    this.#split = split
    this.#count = heldBytes
  }

  limitOf(name: Budget): number {
    if (!this.#limits.has(name)) this.#limits.set(name, Math.floor(this.#compute(name)))
    return this.#limits.get(name)!
  }

  /** Returns what these budgets hold in the whole process. */
  heldBy(names: readonly Budget[]): number {
    return this.#inProcess(names, (name) => this.#heldOf(name))
  }

  /** Whether replicas or stored state have taken memory of the features. */
  get hasBorrowedFromFeatures(): boolean {
    const lendable = lendableBytes(this.#home)
    const byReplicas = this.#split.unlentBytes < lendable && this.#home.replicas > FEW_REPLICAS
    return byReplicas || (lendable > 0 && this.heldBy(STORED) > this.#ownStoredBytes)
  }

  /** What stored state may hold without memory of the features. */
  get #ownStoredBytes(): number {
    const { heapBytes, spareBytes } = this.#split
    return Math.max(heapBytes, LEAST_HEAP_BYTES + spareBytes / STORED_COST)
  }

  #compute(name: Budget): number {
    const row = BUDGETS[name]
    const share = shareOf(name, this.#home, this.#split)
    if (row.place === 'heap') return this.#ofStored(name, row, share)
    return row.place === 'outside' ? this.#ofBuffer(row, share) : share
  }

  /** Stored state may take what other stored state does not claim, whatever the buffers hold. */
  #ofStored(name: Budget, row: HeapRow, share: number): number {
    const home = this.#home
    const { heapBytes, unlentBytes } = this.#split
    // The shares divide V8's whole heap, so there is nothing to borrow.
    if (Math.min(heapBytes, heapBesideReplicas(home)) >= home.v8Bytes()) return share
    const own = this.#ownStoredBytes
    const inMemory = Math.max(own, Math.min(own + unlentBytes / STORED_COST, home.nodes * USUAL_STORED_BYTES))
    const all = Math.min(inMemory, heapBesideReplicas(home) / STORED_COST)
    const claimed = this.#inProcess(STORED, (other) => (other === name ? 0 : this.#claimOf(other)))
    const most = row.keepsToShare ? share : partOfHeap(row, home, home.v8Bytes())
    return Math.min(most, Math.max(this.#leastOf(name), (all - claimed) / copiesOf(row, home)))
  }

  /** Within its share, a budget keeps room to double, so that a flood in another does not lock its clients out. */
  #claimOf(name: Budget): number {
    const held = this.#heldOf(name)
    return Math.max(this.#leastOf(name), held, Math.min(2 * held, shareOf(name, this.#home, this.#split)))
  }

  #leastOf(name: Budget): number {
    const inLeastHeap = partOfHeap(BUDGETS[name] as HeapRow, this.#home, LEAST_HEAP_BYTES)
    return Math.max(inLeastHeap, KEPT_PART * shareOf(name, this.#home, this.#split))
  }

  /** A buffer has as much of its share as stored state leaves, and a part of what is empty. */
  #ofBuffer(row: OutsideRow, share: number): number {
    const home = this.#home
    const { spareBytes, outsideBytes } = this.#split
    const left = Math.max(0, spareBytes - STORED_COST * Math.max(0, this.heldBy(STORED) - LEAST_HEAP_BYTES))
    if (row.onlyBorrows) {
      const ofOthers = this.heldBy(BUFFERS.filter((other) => BUDGETS[other] !== row))
      return Math.max(0, left - Math.max(outsideBytes, ofOthers)) / BUFFER_COST / copiesOf(row, home)
    }
    const least = leastOf(row, home)
    const own = left < outsideBytes ? least + ((share - least) * left) / outsideBytes : share
    if (row.keepsToShare) return own
    const empty = Math.max(0, left - BUFFER_COST * this.heldBy(BUFFERS))
    const most = row.full * MIB * (row.borrowsToFull ? 1 : Math.min(1, home.bytes / FULL_BUFFERS_BYTES))
    return Math.min(Math.max(share, most), own + (PART_OF_EMPTY * empty) / copiesOf(row, home))
  }

  #heldOf(name: Budget): number {
    if (!this.#held.has(name)) this.#held.set(name, this.#count(name))
    return this.#held.get(name)!
  }

  #inProcess(names: readonly Budget[], bytesOf: (name: Budget) => number): number {
    return names.reduce((sum, name) => sum + copiesOf(BUDGETS[name], this.#home) * bytesOf(name), 0)
  }
}
