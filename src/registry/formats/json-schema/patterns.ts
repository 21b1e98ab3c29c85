import { compileSearch, type Search } from '../../../base/pattern.ts'
import { shown } from '../json.ts'
import type { Budget } from '../limits.ts'
import { ValueError } from '../schema.ts'

const MAX_COMPILED = 100
/** A step of a budget is worth about so many instructions of RE2, each on one character. */
const INSTRUCTIONS_PER_STEP = 8
const COMPILE_STEPS_PER_INSTRUCTION = 20

/** Runs the patterns of schemas with RE2, which takes linear time. */
export class Patterns {
  readonly #compiled = new Map<string, Search>()

  /** @throws ValueError for a pattern that RE2 cannot run */
  matches(pattern: string, text: string, budget: Budget): boolean {
    const search = this.#compiled.get(pattern) ?? this.#compile(pattern, budget)
    budget.spend(4 + (search.size * text.length) / INSTRUCTIONS_PER_STEP)
    return search.isIn(text)
  }

  #compile(pattern: string, budget: Budget): Search {
    let search: Search
    try {
      search = compileSearch(pattern)
    } catch (cause) {
      const reason = (cause as Error).message.slice(0, 200)
      throw new ValueError(`the pattern ${shown(pattern)} cannot be checked in linear time: ${reason}`, { cause })
    }
    if (this.#compiled.size === MAX_COMPILED) this.#compiled.clear()
    this.#compiled.set(pattern, search)
    budget.spend(500 + search.size * COMPILE_STEPS_PER_INSTRUCTION)
    return search
  }
}
