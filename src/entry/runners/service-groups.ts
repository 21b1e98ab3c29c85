import { listed } from '../../base/words.ts'
import type { GroupSources } from '../../tools/controls/application/group-progress.ts'
import type { GroupEntry } from '../../tools/controls/isolation/settler.ts'
import { evictMembers, findGroup } from '../../tools/local-cluster/groups.ts'
import type { Running } from '../library/common.ts'

/** The consumer groups of one service, which its option `groups` names by ids and patterns. */
export class ServiceGroups {
  readonly entries: readonly GroupEntry[]
  readonly #service: string
  readonly #sources: GroupSources
  /** The entry of each group that is declared as a service. */
  readonly #declared = new Map<string, GroupEntry>()
  /** The members that each listed group had before this start. */
  readonly #formerMembers = new Map<string, Set<string>>()
  #startedAt = 0

  constructor(service: string, entries: readonly GroupEntry[], sources: GroupSources) {
    this.#service = service
    this.entries = entries
    this.#sources = sources
  }

  /** The declared groups, and those that have matched a pattern since, each with its entry. */
  get current(): Map<string, GroupEntry> {
    const matches = this.entries.flatMap((entry) => this.#idsOf(entry).map((id) => [id, entry] as const))
    return new Map([...matches, ...this.#declared])
  }

  /** Whether the test expects the stop of this service. The stop of another one with the same group does not count. */
  get isExcused(): boolean {
    return [this.#service, ...this.#declared.keys()].some((id) => {
      const { stopping, stoppedWith = this.#service } = this.#sources.known.find(id) ?? {}
      return stopping !== undefined && stoppedWith === this.#service
    })
  }

  get isDisconnected(): boolean {
    return [...this.#declared.keys()].some((id) => !this.#sources.known.hasOpenLink(id))
  }

  /** @param goesOn whether another service keeps a group running */
  expectStop(goesOn?: (groupId: string) => boolean): void {
    for (const groupId of this.current.keys())
      if (!goesOn?.(groupId)) this.#sources.known.expectStop(groupId, this.#service)
  }

  /** Removes the members whose clients are gone, so that the others of their groups get their partitions. */
  async removeDead(): Promise<void> {
    for (const groupId of this.#declared.keys()) await this.#evict(groupId, false)
  }

  /**
   * Removes the members of the last instance, for whose sessions a new one would wait.
   * @param mayBeConnected whether those that look connected go too
   */
  async beforeStart(mayBeConnected: boolean): Promise<void> {
    const { known } = this.#sources
    for (const [groupId, entry] of this.#declared) {
      const memberIds = await this.#evict(groupId, mayBeConnected)
      if (entry === groupId) this.#formerMembers.set(groupId, new Set(memberIds))
      if (entry === groupId) known.endExcuse(groupId)
      else known.retire(groupId)
    }
    this.#declared.clear()
    this.#startedAt = known.moment
  }

  /** The broker may notice the death of a process only after the start of the next, and its member must not count. */
  async awaitNewMembers(timeoutMs: number): Promise<void> {
    for (const [groupId, former] of this.#formerMembers) {
      const obstacle = async (): Promise<string | undefined> =>
        (await this.#evict(groupId, false)).some((id) => !former.has(id)) ? undefined : 'it has no new member'
      await this.#sources.view.waits.untilNo(obstacle, `group ${groupId} is not ready`, { timeoutMs })
    }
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

  /** Returns the members that the group had. */
  async #evict(groupId: string, mayBeConnected: boolean): Promise<string[]> {
    const { view, known } = this.#sources
    const memberIds = (await findGroup(view, groupId))?.members.map(({ memberId }) => memberId) ?? []
    for (const memberId of memberIds)
      if (mayBeConnected || typeof known.find(groupId)?.links.get(memberId) === 'number')
        await evictMembers(view, groupId, 'its service was replaced', memberId)
    return memberIds
  }

  #idsOf(entry: GroupEntry): string[] {
    if (typeof entry === 'string') return [entry]
    return this.#sources.known.assignedAfter(this.#startedAt).filter((groupId) => groupId.search(entry) >= 0)
  }
}
