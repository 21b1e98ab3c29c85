import { createRequire } from 'node:module'
import type * as Re2 from 're2js'
import type { SizedCache } from '../bounded.ts'
import { fitCache, meteredCache } from '../system/memory.ts'

/** The limit on the total memory that compiled patterns may use in one thread. */
const MAX_BYTES = 32 * 1024 * 1024
const PROGRAM_BYTES = 4096
/**
 * The estimated memory use of a compiled pattern, in bytes per point of its complexity score (`patternCost`). The
 * estimate includes the buffers that RE2 keeps after a match.
 */
const BYTES_PER_COST = 250

let library: typeof Re2 | undefined

/** Returns the module of the regular expression engine RE2, which is loaded on the first call. */
export function re2(): typeof Re2 {
  library ??= createRequire(import.meta.url)('re2js') as typeof Re2
  return library
}

/**
 * A cache of compiled regular expressions with a memory limit. Callers keep only the text of a pattern, so no compiled
 * pattern uses memory outside this cache. When the cache is full, the least recently used pattern is dropped. A dropped
 * pattern is compiled again when it is needed.
 */
export class Programs {
  readonly #maxBytes: number | undefined
  /** Created at the first use, when the memory of the process is known. */
  #cache: SizedCache<string, Re2.RE2JS> | undefined

  constructor(maxBytes?: number) {
    this.#maxBytes = maxBytes
  }

  get heldBytes(): number {
    return this.#cache?.heldBytes ?? 0
  }

  /**
   * Calls `use` with the compiled form of a pattern, and compiles the pattern first if it is not cached. Throws RE2's
   * error if the pattern is invalid.
   */
  run<T>(source: string, cost: number, use: (program: Re2.RE2JS) => T): T {
    this.#cache ??= meteredCache(this.#maxBytes ?? fitCache(MAX_BYTES))
    const program = this.#cache.get(source) ?? re2().RE2JS.compile(source)
    const result = use(program)
    // The memory of a compiled pattern is measured again after use, because RE2 caches up to 8 MiB of automaton states
    // while it matches.
    const automaton = program.re2().lazyDFA
    const stateBytes = automaton ? automaton.stateBudget - automaton.memBudget : 0
    this.#cache.set(source, program, PROGRAM_BYTES + cost * BYTES_PER_COST + stateBytes)
    return result
  }
}
