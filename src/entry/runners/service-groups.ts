import { listed } from '../../base/words.ts'
import type { GroupSources } from '../../tools/controls/application/group-progress.ts'
import type { GroupEntry } from '../../tools/controls/isolation/settler.ts'
import { evictMembers, findGroup } from '../../tools/local-cluster/groups.ts'
import type { Running } from '../library/common.ts'

/** The consumer groups of one service, which its option `groups` names by ids and patterns. */
export class ServiceGroups {
  readonly entries: readonly GroupEntry[]
  readonly #sources: GroupSources
  /** The entry of each group that is declared as a service. */
  readonly #declared = new Map<string, GroupEntry>()
  #startedAt = 0

  constructor(entries: readonly GroupEntry[], sources: GroupSources) {
    this.entries = entries
    this.#sources = sources
  }

  /** The declared groups, and those that have matched a pattern since, each with its entry. */
  get current(): Map<string, GroupEntry> {
    const matches = this.entries.flatMap((entry) => this.#idsOf(entry).map((id) => [id, entry] as const))
    return new Map([...matches, ...this.#declared])
  }

  get isExcused(): boolean {
    return [...this.#declared.keys()].some((id) => this.#sources.known.isExcused(id))
  }

  get isDisconnected(): boolean {
    return [...this.#declared.keys()].some((id) => !this.#sources.known.hasOpenLink(id))
  }

  expectStop(): void {
    for (const groupId of this.current.keys()) this.#sources.known.expectStop(groupId)
  }

  /**
   * Removes the members of the last instance, for whose sessions a new one would wait.
   * @param mayBeConnected whether those that look connected go too
   */
  async beforeStart(mayBeConnected: boolean): Promise<void> {
    const { view, known } = this.#sources
    for (const [groupId, entry] of this.#declared) {
      for (const { memberId } of (await findGroup(view, groupId))?.members ?? [])
        if (mayBeConnected || typeof known.find(groupId)?.links.get(memberId) === 'number')
          await evictMembers(view, groupId, 'its service was replaced', memberId)
      if (entry === groupId) known.endExcuse(groupId)
      else known.retire(groupId)
    }
    this.#declared.clear()
    this.#startedAt = known.moment
  }

  /** @param membersOf counts the running services that list a group id */
  async declare(running: Running, timeoutMs: number, membersOf: (groupId: string) => number): Promise<void> {
    const { view, known } = this.#sources
    for (const entry of this.entries) {
      const obstacle = (): string | undefined => {
        if (this.#idsOf(entry).length > 0) return undefined
        const others = known.assignedAfter(0)
        return others.length > 0 ? `the groups are ${listed(others)}` : 'no consumer has joined a group'
      }
      await view.waits.untilNo(obstacle, `no group matches ${entry}`, { timeoutMs })
      for (const groupId of this.#idsOf(entry)) {
        this.#declared.set(groupId, entry)
        await running.waitForGroup(groupId, { timeoutMs, members: Math.max(1, membersOf(groupId)) })
        known.name(groupId, true)
        known.lasting.add(groupId)
      }
    }
  }

  #idsOf(entry: GroupEntry): string[] {
    if (typeof entry === 'string') return [entry]
    return this.#sources.known.assignedAfter(this.#startedAt).filter((groupId) => groupId.search(entry) >= 0)
  }
}
