// Turns the answer of the route /api/flow into boxes and arrows.
import type { Flow } from '../../answers.ts'
import { type Box, boxKey } from './box.ts'
import { servicesOf } from './services.ts'

/** What one client or group does with one topic. */
export interface Use {
  readonly key: string
  readonly topic: string
  readonly write?: Flow['writes'][number]
  readonly read?: Flow['reads'][number]
}

export interface Arrow {
  readonly key: string
  readonly from: string
  readonly to: string
  /** A `member` arrow leads from a group to one of its clients, and has no uses. */
  readonly kind: 'records' | 'empty' | 'member'
  readonly uses: readonly Use[]
}

export interface Graph {
  readonly boxes: readonly Box[]
  readonly arrows: readonly Arrow[]
  /** The topics without an arrow, which are not among the boxes. */
  readonly unused: readonly Box[]
}

const topicBox = (name: string): Box => ({ key: boxKey('topic', name), kind: 'topic', name, label: name })

function emptyBox({ name }: Box, uses: readonly Use[]): Box {
  const topics = [...new Set(uses.map(({ topic }) => topic))]
  if (topics.length === 1) return topicBox(topics[0]!)
  return { key: boxKey('empty', name), kind: 'empty', name, label: `${topics.length} empty topics`, topics }
}

export function graphOf(flow: Flow): Graph {
  const { topics, writes, reads } = flow
  const { ofGroup, ofClient, members } = servicesOf(flow)
  const boxes = new Map<string, Box>()
  const arrows = new Map<string, Arrow>()
  const connect = (from: Box, to: Box, kind: Arrow['kind'], uses: readonly Use[]) => {
    const key = JSON.stringify([from.key, to.key])
    boxes.set(from.key, from).set(to.key, to)
    arrows.set(key, { key, from: from.key, to: to.key, kind, uses: [...(arrows.get(key)?.uses ?? []), ...uses] })
  }
  for (const write of writes) {
    const { clientId, topic } = write
    connect(ofClient.get(clientId)!, topicBox(topic), 'records', [{ key: `write ${topic} ${clientId}`, topic, write }])
  }
  const empty = new Set(
    topics.flatMap(({ name, total }) => (total === 0 && !boxes.has(boxKey('topic', name)) ? name : [])),
  )
  for (const [reader, ofReader] of Map.groupBy(reads, ({ by, id }) => (by === 'group' ? ofGroup : ofClient).get(id)!)) {
    const uses = ofReader.map((read): Use => ({ key: `${read.by} ${read.topic} ${read.id}`, topic: read.topic, read }))
    const idle = uses.filter(({ topic }) => reader.kind === 'group' && empty.has(topic))
    for (const use of uses) if (!idle.includes(use)) connect(topicBox(use.topic), reader, 'records', [use])
    if (idle.length > 0) connect(emptyBox(reader, idle), reader, 'empty', idle)
  }
  for (const [group, client] of members) connect(group, client, 'member', [])
  const used = new Set([...writes, ...reads].map(({ topic }) => topic))
  return {
    // The layout opens a circle where it first meets it, which is best at a client.
    boxes: [...boxes.keys()].sort().map((key) => boxes.get(key)!),
    arrows: [...arrows.values()],
    unused: topics.flatMap(({ name }) => (used.has(name) ? [] : topicBox(name))),
  }
}
