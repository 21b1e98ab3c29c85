import type { Client, Connection } from '../client/client.ts'
import { type CommittedOffset, OFFSETS_IN_PART, offsetsInParts } from '../client/group-offsets.ts'
import { GROUP_TYPES, type GroupInfo } from '../client/group-types.ts'
import { describeGroups, listGroupsAt } from '../client/groups.ts'
import { hasSucceeded } from '../client/outcomes.ts'
import { fromCoordinators } from './coordinators.ts'

export interface FoundGroup extends Pick<GroupInfo, 'groupId' | 'type' | 'state' | 'assignor' | 'members'> {
  /** False if the group is known only from ListGroups. Its members are then unknown. */
  readonly isDescribed: boolean
  /** False if the coordinator has not returned the offsets of the group. */
  readonly hasOffsets: boolean
  readonly offsets: readonly CommittedOffset[]
}

/** Returns, for each of some groups, what the caller keeps of it. */
type Summarize<Item> = (groups: readonly FoundGroup[]) => Item[] | Promise<Item[]>

async function* groupsAt(client: Client, broker: Connection, only?: ReadonlySet<string>): AsyncGenerator<FoundGroup> {
  const listed = (await listGroupsAt(broker)).filter(({ groupId }) => only?.has(groupId) ?? true)
  const active = listed.filter(({ state }) => state !== 'Empty')
  const described = await describeGroups(client, broker, active)
  const found = (group: (typeof listed)[number], offsets?: CommittedOffset[]): FoundGroup => {
    const { groupId, type, state } = group
    const info = described.get(groupId)
    const { assignor = '', members = [] } = info ?? {}
    const isDescribed = info === undefined ? state === 'Empty' : hasSucceeded(info)
    const hasOffsets = offsets !== undefined || !GROUP_TYPES.has(type)
    return { groupId, type, state, assignor, members, isDescribed, hasOffsets, offsets: offsets ?? [] }
  }
  for (const [type, ofType] of Map.groupBy(listed, (group) => group.type)) {
    const left = new Map(ofType.map((group) => [group.groupId, group]))
    for await (const answer of offsetsInParts(client, broker, type, GROUP_TYPES.has(type) ? [...left.keys()] : [])) {
      const group = left.get(answer.groupId)
      if (group === undefined || !hasSucceeded(answer)) continue
      left.delete(group.groupId)
      yield found(group, answer.offsets)
    }
    for (const group of left.values()) yield found(group)
  }
}

async function summariesOf<Item>(groups: AsyncIterable<FoundGroup>, summarize: Summarize<Item>) {
  const summaries: [string, Item][] = []
  let [part, offsets] = [[] as FoundGroup[], 0]
  const endPart = async (): Promise<void> => {
    for (const [at, item] of (await summarize(part)).entries()) summaries.push([part[at]!.groupId, item])
    ;[part, offsets] = [[], 0]
  }
  for await (const group of groups) {
    part.push(group)
    offsets += group.offsets.length
    if (offsets >= OFFSETS_IN_PART) await endPart()
  }
  if (part.length > 0) await endPart()
  return summaries
}

/**
 * Returns a summary of each group, or of those in `only`, and warnings if some may be missing. The offsets of all groups
 * may not fit beside a small broker, so `summarize` gets a few groups at a time.
 */
export async function allGroups<Item>(
  client: Client,
  summarize: Summarize<Item>,
  only?: ReadonlySet<string>,
): Promise<{ items: Item[]; unchecked: string[] }> {
  const { items, unchecked } = await fromCoordinators(client, 'groups', (broker) =>
    summariesOf(groupsAt(client, broker, only), summarize),
  )
  // Removes duplicates, because two brokers may list the same group while its coordinator moves.
  return { items: [...new Map(items).values()], unchecked }
}
