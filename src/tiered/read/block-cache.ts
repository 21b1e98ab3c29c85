import { hold, release } from '../../base/slabs.ts'
import type { Clock } from '../../base/time.ts'

/** A failure is repeated from memory for this long, since clients retry at once. */
const FAILURE_MS = 1000
/** A block that was read ahead gives way to other read-ahead after this time. */
const AHEAD_MS = 15_000
/** The rest is left to the loads that readers wait for, so that those displace no block before its use. */
export const AHEAD_SHARE: number = 2 / 3
const IDLE_MS = 30_000
/** Bounds the number of small blocks. */
const MIN_BLOCK_BYTES = 4096

interface Block {
  readonly content: Promise<Buffer>
  loaded: Buffer | undefined
  isFailed: boolean
  bytes: number
  waiting: number
  usedMs: number
  /** True once a reader has passed its end. Such blocks go first. */
  isSpent: boolean
}

/** Keeps what was read from the store. Only the loads that readers wait for can exceed its size. */
export class BlockCache {
  readonly #clock: Clock
  readonly #maxBytes: () => number
  /** The least recently used block comes first. */
  readonly #blocks = new Map<string, Block>()
  bytes = 0
  loading = 0

  constructor(clock: Clock, maxBytes: () => number) {
    this.#clock = clock
    this.#maxBytes = maxBytes
  }

  /** The caller releases the result if `load` returns slabs. `bytes` is the expected size. */
  async get(key: string, bytes: number, load: () => Promise<Buffer>): Promise<Buffer> {
    const known = this.#blocks.get(key)
    if (known?.isFailed && this.#idleMs(known) > FAILURE_MS) this.drop(key)
    if (!this.#blocks.has(key)) this.#makeRoom(bytes, 0)
    const block = this.#blocks.get(key) ?? this.#load(key, bytes, load)
    this.#blocks.delete(key)
    this.#blocks.set(key, block)
    block.waiting++
    try {
      const content = await block.content
      block.usedMs = this.#clock.monotonicMs()
      block.isSpent = false
      hold(content)
      return content
    } finally {
      block.waiting--
    }
  }

  /** Returns false if the block would displace one that is still needed, or if its last load has failed. */
  loadAhead(key: string, bytes: number, load: () => Promise<Buffer>): boolean {
    const known = this.#blocks.get(key)
    if (known !== undefined) return !known.isFailed
    if (!this.hasRoomAhead(bytes)) return false
    this.#makeRoom(bytes, AHEAD_MS)
    this.#load(key, bytes, load)
    return true
  }

  hasRoomAhead(bytes: number): boolean {
    const sinceMs = this.#clock.monotonicMs() - AHEAD_MS
    let needed = bytes
    for (const block of this.#blocks.values())
      if (!block.isSpent && (block.usedMs > sinceMs || !(block.loaded || block.isFailed))) needed += block.bytes
    return needed <= AHEAD_SHARE * this.#maxBytes()
  }

  has(key: string): boolean {
    return this.#blocks.has(key)
  }

  spend(key: string): void {
    const block = this.#blocks.get(key)
    if (block !== undefined) block.isSpent = true
  }

  /** Does nothing while the block is being loaded or handed over. */
  drop(key: string): void {
    const block = this.#blocks.get(key)
    if (block === undefined || block.waiting > 0 || !(block.loaded || block.isFailed)) return
    this.#blocks.delete(key)
    this.bytes -= block.bytes
    if (block.loaded !== undefined) release(block.loaded)
  }

  dropWhere(matches: (key: string) => boolean): void {
    for (const key of this.#blocks.keys()) if (matches(key)) this.drop(key)
  }

  dropIdle(): void {
    this.dropWhere((key) => this.#idleMs(this.#blocks.get(key)!) > IDLE_MS)
  }

  #idleMs({ usedMs }: Block): number {
    return this.#clock.monotonicMs() - usedMs
  }

  #makeRoom(bytes: number, minIdleMs: number): void {
    const fits = () => this.bytes + bytes <= this.#maxBytes()
    for (const mayGo of [(block: Block) => block.isSpent, (block: Block) => this.#idleMs(block) >= minIdleMs]) {
      for (const [key, block] of this.#blocks) {
        if (fits()) return
        if (mayGo(block)) this.drop(key)
      }
    }
  }

  #load(key: string, bytes: number, load: () => Promise<Buffer>): Block {
    const block: Block = {
      content: load(),
      loaded: undefined,
      isFailed: false,
      bytes,
      waiting: 0,
      usedMs: 0,
      isSpent: false,
    }
    const settle = (loaded?: Buffer): void => {
      block.loaded = loaded
      block.isFailed = loaded === undefined
      block.usedMs = this.#clock.monotonicMs()
      block.bytes = Math.max(loaded?.length ?? 0, MIN_BLOCK_BYTES)
      this.bytes += block.bytes - bytes
      this.loading--
    }
    void block.content.then(settle, () => settle())
    this.#blocks.set(key, block)
    this.bytes += bytes
    this.loading++
    return block
  }
}
