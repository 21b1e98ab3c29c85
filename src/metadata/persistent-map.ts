/**
 * An immutable hash map, implemented as a hash array mapped trie with 32 children for each node. Entries with equal
 * hashes form a chain. An update copies only the path to the changed entry and shares all other nodes, so it stays
 * cheap in a large map. The iteration order depends only on the keys, not on the order of the updates.
 */
export class PersistentMap<V> implements ReadonlyMap<string, V> {
  readonly size: number
  readonly #root: Node<V> | undefined
  /** A request looks up its topic for each partition, and hashing is most of a look-up. */
  #lastFound: Leaf<V> | undefined

  private constructor(root: Node<V> | undefined, size: number) {
    this.#root = root
    this.size = size
  }

  static readonly #EMPTY = new PersistentMap<never>(undefined, 0)

  static empty<V>(): PersistentMap<V> {
    return PersistentMap.#EMPTY as unknown as PersistentMap<V>
  }

  static from<V>(entries: Iterable<readonly [string, V]>): PersistentMap<V> {
    let map = PersistentMap.empty<V>()
    for (const [key, value] of entries) map = map.with(key, value)
    return map
  }

  get(key: string): V | undefined {
    return this.#find(key)?.value
  }

  has(key: string): boolean {
    return this.#find(key) !== undefined
  }

  /** Returns a new map in which `key` is set to `value`. If `key` already has that value, returns this map. */
  with(key: string, value: V): PersistentMap<V> {
    const old = this.#find(key)
    if (old && old.value === value) return this
    const leaf: Leaf<V> = { hash: hashOf(key), key, value, next: undefined }
    return new PersistentMap(insert(this.#root, leaf, 0), old ? this.size : this.size + 1)
  }

  /** Returns a map without `key`, or this map if it has no such key. */
  without(key: string): PersistentMap<V> {
    if (!this.#find(key)) return this
    return new PersistentMap(remove(this.#root!, key, hashOf(key), 0), this.size - 1)
  }

  /**
   * Calls `visit` for each key whose entry differs between this map and `older`. For speed, the comparison skips the
   * subtrees that the two maps share.
   */
  compareWith(older: PersistentMap<V>, visit: Difference<V>): void {
    compare(older.#root, this.#root, 0, visit)
  }

  forEach(visit: (value: V, key: string, map: ReadonlyMap<string, V>) => void): void {
    for (const [key, value] of this) visit(value, key, this)
  }

  *entries(): MapIterator<[string, V]> {
    for (const leaf of leaves(this.#root)) yield [leaf.key, leaf.value]
  }

  *keys(): MapIterator<string> {
    for (const leaf of leaves(this.#root)) yield leaf.key
  }

  *values(): MapIterator<V> {
    for (const leaf of leaves(this.#root)) yield leaf.value
  }

  [Symbol.iterator](): MapIterator<[string, V]> {
    return this.entries()
  }

  #find(key: string): Leaf<V> | undefined {
    if (this.#lastFound !== undefined && this.#lastFound.key === key) return this.#lastFound
    const hash = hashOf(key)
    let node = this.#root
    for (let shift = 0; node !== undefined && 'slots' in node; shift += BITS) {
      const bit = bitOf(hash, shift)
      node = node.bitmap & bit ? node.slots[indexOf(node.bitmap, bit)] : undefined
    }
    this.#lastFound = inChain(node, key)
    return this.#lastFound
  }
}

interface Leaf<V> {
  readonly hash: number
  readonly key: string
  readonly value: V
  /** The next entry with the same hash. */
  readonly next: Leaf<V> | undefined
}

interface Branch<V> {
  /**
   * Marks which of the 32 possible children of this trie node exist: bit i is set if child i exists. `slots` holds only
   * the existing children, in order.
   */
  readonly bitmap: number
  readonly slots: readonly Node<V>[]
}

type Node<V> = Leaf<V> | Branch<V>

type Difference<V> = (key: string, before: V | undefined, after: V | undefined) => void

const BITS = 5

const bitOf = (hash: number, shift: number): number => 1 << ((hash >>> shift) & 31)

const indexOf = (bitmap: number, bit: number): number => popCount(bitmap & (bit - 1))

function popCount(bits: number): number {
  let n = bits - ((bits >>> 1) & 0x55555555)
  n = (n & 0x33333333) + ((n >>> 2) & 0x33333333)
  return Math.imul((n + (n >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
}

/**
 * Returns the FNV-1a hash of the key's UTF-16 code units. A final mixing step gives very different hashes to keys that
 * differ only at the end.
 */
function hashOf(key: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d)
  return (hash ^ (hash >>> 13)) >>> 0
}

function insert<V>(node: Node<V> | undefined, leaf: Leaf<V>, shift: number): Node<V> {
  if (node === undefined) return leaf
  if (!('slots' in node)) return node.hash === leaf.hash ? chained(node, leaf) : split(node, leaf, shift)
  const bit = bitOf(leaf.hash, shift)
  const index = indexOf(node.bitmap, bit)
  if (!(node.bitmap & bit)) return { bitmap: node.bitmap | bit, slots: node.slots.toSpliced(index, 0, leaf) }
  return { bitmap: node.bitmap, slots: node.slots.with(index, insert(node.slots[index], leaf, shift + BITS)) }
}

/**
 * Inserts a map entry (`leaf`) into a linked list of entries with the same hash (`chain`). The list is sorted by key,
 * so that equal maps iterate in the same order.
 */
function chained<V>(chain: Leaf<V> | undefined, leaf: Leaf<V>): Leaf<V> {
  if (!chain || leaf.key < chain.key) return { ...leaf, next: chain }
  if (leaf.key === chain.key) return { ...leaf, next: chain.next }
  return { ...chain, next: chained(chain.next, leaf) }
}

function split<V>(one: Leaf<V>, other: Leaf<V>, shift: number): Branch<V> {
  const bit = bitOf(one.hash, shift)
  const otherBit = bitOf(other.hash, shift)
  if (bit === otherBit) return { bitmap: bit, slots: [split(one, other, shift + BITS)] }
  return { bitmap: bit | otherBit, slots: bit >>> 0 < otherBit >>> 0 ? [one, other] : [other, one] }
}

function remove<V>(node: Node<V>, key: string, hash: number, shift: number): Node<V> | undefined {
  if (!('slots' in node)) return node.key === key ? node.next : { ...node, next: unchained(node.next, key) }
  const bit = bitOf(hash, shift)
  const index = indexOf(node.bitmap, bit)
  const child = remove(node.slots[index]!, key, hash, shift + BITS)
  if (child) {
    // Collapse a branch with a single entry into that entry, so that the shape of the trie depends only on its keys.
    if (node.slots.length === 1 && !('slots' in child)) return child
    return { bitmap: node.bitmap, slots: node.slots.with(index, child) }
  }
  if (node.slots.length === 1) return undefined
  const slots = node.slots.toSpliced(index, 1)
  return slots.length === 1 && !('slots' in slots[0]!) ? slots[0] : { bitmap: node.bitmap & ~bit, slots }
}

function unchained<V>(chain: Leaf<V> | undefined, key: string): Leaf<V> | undefined {
  if (!chain) return undefined
  return chain.key === key ? chain.next : { ...chain, next: unchained(chain.next, key) }
}

function compare<V>(
  before: Node<V> | undefined,
  after: Node<V> | undefined,
  shift: number,
  visit: Difference<V>,
): void {
  if (before === after) return
  if ((before && 'slots' in before) || (after && 'slots' in after)) {
    for (let bit = 1; bit !== 0; bit <<= 1)
      compare(childOf(before, bit, shift), childOf(after, bit, shift), shift + BITS, visit)
    return
  }
  for (let old = before; old; old = old.next) {
    const value = inChain(after, old.key)?.value
    if (value !== old.value) visit(old.key, old.value, value)
  }
  for (let leaf = after; leaf; leaf = leaf.next) if (!inChain(before, leaf.key)) visit(leaf.key, undefined, leaf.value)
}

/** Returns the child in one of the 32 slots of a trie node. For slot n, `bit` is `1 << n`. */
function childOf<V>(node: Node<V> | undefined, bit: number, shift: number): Node<V> | undefined {
  if (node === undefined) return undefined
  if ('slots' in node) return node.bitmap & bit ? node.slots[indexOf(node.bitmap, bit)] : undefined
  // `node` is a leaf, which has no slots. Treat it as the only child of an imaginary branch, in the slot that the
  // leaf's hash selects. That lets the caller compare a leaf with a branch slot by slot.
  return bitOf(node.hash, shift) === bit ? node : undefined
}

function inChain<V>(chain: Leaf<V> | undefined, key: string): Leaf<V> | undefined {
  while (chain && chain.key !== key) chain = chain.next
  return chain
}

/**
 * Yields all leaves of the trie. This function uses an explicit stack instead of recursion, because nested generators
 * would pass each leaf up through every level of the trie.
 */
function* leaves<V>(root: Node<V> | undefined): Generator<Leaf<V>, undefined> {
  const ahead = root === undefined ? [] : [root]
  for (let node = ahead.pop(); node !== undefined; node = ahead.pop()) {
    if ('slots' in node) for (let i = node.slots.length - 1; i >= 0; i--) ahead.push(node.slots[i]!)
    else for (let leaf: Leaf<V> | undefined = node; leaf; leaf = leaf.next) yield leaf
  }
}
