/** How long one group may match topics against its regular expressions before other groups get a chance. */
const RUN_MS = 1000
/**
 * Only one group at a time may match topics against large regular expressions. Any other group waits this long before
 * it tries again.
 */
export const LARGE_SEARCH_WAIT_MS = 20

/**
 * Makes the consumer groups on a broker take turns at matching topics against large regular expressions. Matching runs
 * in short time slices, and gets the compiled expressions from a shared cache. If the slices of several groups
 * alternated, their large expressions would keep evicting each other and being compiled again.
 */
export class LargeSearches {
  #groupId: string | undefined
  #sinceMs = 0

  /**
   * Returns whether it is this group's turn to match topics against large regular expressions. Only one group has a
   * turn at a time. A turn ends when `finish` is called or after RUN_MS, so an abandoned turn cannot block other groups
   * forever.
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
