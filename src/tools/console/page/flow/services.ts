// Decides which clients and groups are one box.
import type { Flow } from '../../answers.ts'
import { serviceName } from '../../flow/service-name.ts'
import { type Box, boxKey } from './box.ts'

type Group = Flow['groups'][number]

interface Services {
  readonly ofGroup: ReadonlyMap<string, Box>
  readonly ofClient: ReadonlyMap<string, Box>
  /** The clients that have a box of their own, although they are members of a group. */
  readonly members: readonly (readonly [group: Box, client: Box])[]
}

const servicesIn = ({ clientIds }: Group): string[] => [...new Set(clientIds.map(serviceName))]

/** The box links to the last id, which for NestJS is that of the server. */
function boxOf(kind: 'client' | 'group', ids: readonly string[]): Box {
  const name = ids.toSorted().at(-1)!
  return { key: boxKey(kind, name), kind, name, label: ids.length > 1 ? serviceName(name) : name }
}

/** Several programs share a library's default id, and mostly also an id that writes all that its own groups read. */
function isShared({ topics, writes, reads, defaultIds }: Flow, service: string, groups: readonly Group[]): boolean {
  if (defaultIds.includes(service)) return true
  const written = new Set(writes.flatMap(({ clientId, topic }) => (serviceName(clientId) === service ? topic : [])))
  const empty = new Set(topics.flatMap(({ name, total }) => (total === 0 ? name : [])))
  const read = reads.filter(
    ({ by, id, topic }) => by === 'group' && !empty.has(topic) && groups.some((one) => one.id === id),
  )
  return read.length > 0 && read.every(({ topic }) => written.has(topic))
}

/**
 * A service that reads and writes is one box: its clients are drawn inside its group, if the group has no other service,
 * and the service no other group. Groups whose ids differ only by a suffix count as one here.
 */
export function servicesOf(flow: Flow): Services {
  const { groups, writes, reads } = flow
  const ofGroup = new Map(groups.map(({ id }) => [id, boxOf('group', [id])]))
  const ofClient = new Map<string, Box>()
  const members: [Box, Box][] = []
  const active = new Set([
    ...writes.map(({ clientId }) => clientId),
    ...reads.flatMap(({ by, id }) => (by === 'client' ? id : [])),
  ])
  const all = new Set([...active, ...groups.flatMap(({ clientIds }) => clientIds)])
  for (const [service, clientIds] of Map.groupBy([...all], serviceName)) {
    const joined = groups.filter((group) => servicesIn(group).includes(service))
    const own = isShared(flow, service, joined) ? [] : joined
    const groupIds = own.map(({ id }) => id)
    const activeIds = clientIds.filter((id) => active.has(id))
    const isInside = new Set(groupIds.map(serviceName)).size === 1 && own.every((one) => servicesIn(one).length === 1)
    if (!isInside && activeIds.length === 0) continue
    const box = isInside
      ? { ...boxOf('group', groupIds), label: serviceName(groupIds[0]!), clientId: own.at(-1)!.clientIds[0] }
      : boxOf('client', activeIds)
    for (const id of activeIds) ofClient.set(id, box)
    if (isInside) for (const id of groupIds) ofGroup.set(id, box)
    else members.push(...groupIds.map((id): [Box, Box] => [ofGroup.get(id)!, box]))
  }
  return { ofGroup, ofClient, members }
}
