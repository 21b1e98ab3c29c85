/** How long one group may match topics against its regular expressions before other groups get a chance. */
const RUN_MS = 1000
/**
 * Only one group at a time may match topics against large regular expressions. Any other group waits this long before
 * it tries again.
 */
export const LARGE_SEARCH_WAIT_MS = 20

/**
 * Lets only one group of a broker at a time match topics against large regular expressions. Otherwise the compiled
 * expressions would evict each other from the cache, and a search would have to compile them again after each pause.
 */
export class LargeSearches {
  #groupId: string | undefined
  #sinceMs = 0

  /**
   * Returns whether this group may now match topics against its large regular expressions. A result of true blocks all
   * other groups for at most RUN_MS milliseconds. This limit also holds if the group never calls again, for example
   * because its coordinator has moved.
   */
  mayRun(groupId: string, nowMs: number): boolean {
    const isOver = Math.abs(nowMs - this.#sinceMs) >= RUN_MS
    if (this.#groupId === groupId) {
      if (isOver) this.finish()
      return !isOver
    }
    if (this.#groupId !== undefined && !isOver) return false
    this.#groupId = groupId
    this.#sinceMs = nowMs
    return true
  }

  finish(): void {
    this.#groupId = undefined
  }
}
