// Turns the answer of the route /api/flow into boxes and arrows.
import type { Flow } from '../../answers.ts'

export interface Box {
  readonly key: string
  readonly kind: 'client' | 'topic' | 'group'
  readonly name: string
  /** The client that is drawn inside a group. */
  readonly clientId?: string | undefined
}

export interface Arrow {
  readonly key: string
  readonly from: string
  readonly to: string
  /** An arrow from a group to one of its members has neither. */
  readonly write?: Flow['writes'][number]
  readonly read?: Flow['reads'][number]
}

export interface Graph {
  readonly boxes: readonly Box[]
  readonly arrows: readonly Arrow[]
  /** The topics without an arrow, which are not among the boxes. */
  readonly unused: readonly Box[]
}

export const boxKey = (kind: Box['kind'], name: string): string => `${kind} ${name}`

const arrow = (from: string, to: string): Arrow => ({ key: JSON.stringify([from, to]), from, to })

/**
 * A service that reads and writes is one box: its client is drawn inside its group, if the group has no other client id,
 * and no other group has this one. Other members get a box if they write, or read outside of the group.
 */
export function graphOf({ topics, groups, writes, reads }: Flow): Graph {
  const membersOf = new Map(groups.map(({ id, clientIds }) => [id, clientIds]))
  // A client id that writes what its own group reads is mostly a library's default, which several programs share.
  const isShared = (clientId: string) =>
    writes.some(
      (write) =>
        write.clientId === clientId &&
        reads.some(
          ({ by, id, topic }) => by === 'group' && topic === write.topic && membersOf.get(id)!.includes(clientId),
        ),
    )
  const groupsOf = (clientId: string) =>
    isShared(clientId) ? [] : groups.filter(({ clientIds }) => clientIds.includes(clientId))
  const inside = new Map(
    groups.flatMap(({ id, clientIds }) =>
      clientIds.length === 1 && groupsOf(clientIds[0]!).length === 1 ? [[clientIds[0]!, id]] : [],
    ),
  )
  const readers = reads.flatMap(({ by, id }) => (by === 'client' ? id : []))
  const writers = writes.flatMap(({ clientId }) => (inside.has(clientId) ? [] : clientId))
  const clients = [...new Set([...writers, ...readers])].sort()
  const used = new Set([...writes, ...reads].map(({ topic }) => topic))
  const box = (kind: Box['kind'], name: string): Box => ({ key: boxKey(kind, name), kind, name })
  const writerKey = (id: string) => (inside.has(id) ? boxKey('group', inside.get(id)!) : boxKey('client', id))
  return {
    unused: topics.flatMap(({ name }) => (used.has(name) ? [] : box('topic', name))),
    boxes: [
      ...clients.map((id) => box('client', id)),
      ...topics.flatMap(({ name }) => (used.has(name) ? box('topic', name) : [])),
      ...groups.map(({ id, clientIds }) => ({
        ...box('group', id),
        clientId: clientIds.find((one) => inside.get(one) === id),
      })),
    ],
    arrows: [
      ...writes.map((write) => ({ ...arrow(writerKey(write.clientId), boxKey('topic', write.topic)), write })),
      ...reads.map((read) => ({ ...arrow(boxKey('topic', read.topic), boxKey(read.by, read.id)), read })),
      ...clients.flatMap((id) => groupsOf(id).map((group) => arrow(boxKey('group', group.id), boxKey('client', id)))),
    ],
  }
}
