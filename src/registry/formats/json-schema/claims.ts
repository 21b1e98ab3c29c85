import type { Budget } from '../limits.ts'
import type { Node } from './node.ts'

/**
 * Caches the results of schema checks. On a recursive schema, a check can end up calling itself. To end the recursion,
 * the inner call is assumed to pass. If the outer call then fails, the assumption was wrong, so the successes cached in
 * the meantime are discarded.
 */
export class Claims<Failure> {
  readonly #ids = new Map<Node, number>()
  readonly #holding = new Set<string>()
  readonly #order: string[] = []
  readonly #failed = new Map<string, Failure>()

  /**
   * Runs `check` and caches its result for this combination of subschemas. Returns the failure, or undefined if the
   * check passes.
   */
  failure(nodes: readonly Node[], check: () => Failure | undefined): Failure | undefined {
    const key = nodes.map((node) => this.#ids.get(node) ?? this.#ids.set(node, this.#ids.size).size - 1).join()
    if (this.#holding.has(key) || this.#failed.has(key)) return this.#failed.get(key)
    this.#holding.add(key)
    const start = this.#order.push(key) - 1
    const failure = check()
    if (failure === undefined) return undefined
    for (const each of this.#order.splice(start)) this.#holding.delete(each)
    this.#failed.set(key, failure)
    return failure
  }
}

/**
 * Compares subschemas structurally, to tell whether two of them have the same validation keywords with the same values.
 */
export class Sameness {
  readonly #budget: Budget
  readonly #claims = new Claims<true>()

  constructor(budget: Budget) {
    this.#budget = budget
  }

  holds(a: Node, b: Node): boolean {
    if (a === b) return true
    this.#budget.enter()
    const differs = () => {
      const keys = Object.keys(a) as (keyof Node)[]
      const same = (key: keyof Node) =>
        key === 'values' ? this.#sameKeys(a[key]!, b[key]) : this.#equal(a[key], b[key])
      return keys.length === Object.keys(b).length && keys.every(same) ? undefined : true
    }
    const failure = this.#claims.failure([a, b], differs)
    this.#budget.leave()
    return failure === undefined
  }

  #sameKeys(a: ReadonlySet<string> | ReadonlyMap<string, unknown>, b: typeof a | undefined): boolean {
    if (a.size !== b?.size) return false
    this.#budget.spend(a.size >> 2)
    return [...a.keys()].every((key) => b.has(key))
  }

  #equal(a: unknown, b: unknown): boolean {
    if (typeof a !== 'object' || typeof b !== 'object') return a === b
    if (a instanceof Set) return this.#sameKeys(a, b as Set<string>)
    if (a instanceof Map && b instanceof Map)
      return this.#sameKeys(a, b) && [...a].every(([name, node]) => this.holds(node, b.get(name)))
    if (Array.isArray(a) && Array.isArray(b))
      return a.length === b.length && a.every((item, at) => this.#equal(item, b[at]))
    // `a` and `b` are not necessarily schema nodes. The casts are safe anyway, because `holds` just compares two
    // objects key by key.
    return this.holds(a as Node, b as Node)
  }
}
