import { GROUP_METADATA_TOPIC } from '../../../api/internal-topics.ts'
import { shortened } from '../../../base/bounded.ts'
import { pause } from '../../../base/time.ts'
import type { GroupInfo } from '../../client/group-types.ts'
import { findGroup } from '../../local-cluster/groups.ts'
import { NO_COORDINATOR } from '../application/group-progress.ts'
import type { TestRun } from '../test-run.ts'
import { RECOVERY_MS } from './service-health.ts'

/** kafkajs may pause for 5 seconds each at the loss of a broker, at a join, and at the return of the broker. */
const RECONNECTED_WITHIN_MS = 25_000
const LOOK_AGAIN_MS = 20
const GONE = 'it has no connected member'

/** Notices that a test has taken a node down, and waits until the consumers have got over that. */
export class NodeLoss {
  readonly #run: TestRun
  #coordinators: unknown[] = []

  constructor(run: TestRun) {
    this.#run = run
  }

  /** Whether a node is down or cut off, or was since `forget`. */
  get hasHappened(): boolean {
    const now = this.#coordinatorsNow
    return (
      Boolean(this.#run.sources.view.faultyNodes?.describe()) || this.#coordinators.some((one) => !now.includes(one))
    )
  }

  forget(): void {
    this.#coordinators = this.#coordinatorsNow
  }

  /**
   * Waits until all members have sent a heartbeat to their present coordinator, and a Fetch for each partition.
   * Returns the groups that have not, each with the reason.
   */
  async awaitGroups(groupIds: () => readonly string[]): Promise<Map<string, string>> {
    const { sources, system, monotonicMs } = this.#run
    const { moment } = sources.traffic
    const startMs = monotonicMs()
    for (let presentMs = startMs; ; await pause(system.timers, LOOK_AGAIN_MS)) {
      const late = await this.#lateGroups(groupIds(), moment)
      if ([...late.values()].some((cause) => cause !== GONE)) presentMs = monotonicMs()
      const limitMs = Math.min(presentMs + RECOVERY_MS, startMs + RECONNECTED_WITHIN_MS)
      if (late.size === 0 || monotonicMs() > limitMs) return late
    }
  }

  async #lateGroups(groupIds: readonly string[], moment: number): Promise<Map<string, string>> {
    const { view, known, traffic } = this.#run.sources
    const groups = await Promise.all([...new Set(groupIds)].map(async (id) => [id, await findGroup(view, id)] as const))
    // A Fetch names no group, and services often share a client id. So each connection counts for one member.
    const unmatched = Map.groupBy(traffic.fetchedAfter(moment), ({ link, key }) => `${key} ${link.clientId}`)
    const isFetched = (partition: string, clientId: string): boolean =>
      unmatched.get(`${partition} ${shortened(clientId)}`)?.pop() !== undefined
    const whyLate = (group: GroupInfo): string | undefined => {
      if (known.goneSince(group.groupId, group) !== undefined) return known.isExcused(group.groupId) ? undefined : GONE
      for (const { memberId, clientId, partitions } of group.members) {
        if (!traffic.hasHeartbeatAfter(moment, memberId)) return `member ${memberId} has sent no heartbeat`
        if (group.type === 'share') continue
        const unread = partitions
          .flatMap(({ topic, partition }) => (view.findLeader(topic, partition) ? `${topic}-${partition}` : []))
          .find((partition) => !isFetched(partition, clientId))
        if (unread) return `member ${memberId} does not fetch from ${unread}`
      }
      return group.state === 'Stable' ? undefined : `it is ${group.state}`
    }
    const late = new Map<string, string>()
    for (const [groupId, group] of groups) {
      const cause = group ? whyLate(group) : NO_COORDINATOR
      if (cause !== undefined) late.set(groupId, cause)
    }
    return late
  }

  /** Changes when a broker restarts, or the coordinator of a group moves. */
  get #coordinatorsNow(): unknown[] {
    const { view } = this.#run.sources
    const partitions = view.hasBroker ? view.findTopic(GROUP_METADATA_TOPIC)?.partitions.values() : undefined
    const epochs = [...(partitions ?? [])].reduce((sum, { leaderEpoch }) => sum + leaderEpoch, 0)
    return [epochs, ...view.nodes().filter(({ broker }) => broker)]
  }
}
