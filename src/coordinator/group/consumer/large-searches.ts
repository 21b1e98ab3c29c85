/** How long one group may match topics against its regular expressions before other groups get a chance. */
const RUN_MS = 1000
/**
 * Only one group at a time may match topics against large regular expressions. Any other group waits this long before
 * it tries again.
 */
export const LARGE_SEARCH_WAIT_MS = 20

/**
 * Lets only one consumer group at a time match topics against large regular expressions. All groups share one cache of
 * compiled expressions. If several groups matched at once, they would keep evicting each other's expressions from that
 * cache.
 */
export class LargeSearches {
  #groupId: string | undefined
  #sinceMs = 0

  /**
   * Returns whether this group may now match topics against large regular expressions. Only one group may do so at a
   * time. A group's turn ends when the group calls `finish`, or after a timeout.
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
