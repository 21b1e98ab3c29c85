import { BoundedMap, pushBounded } from '../../../base/bounded.ts'
import { type ClusterEvent, fits, groupIdsOf, topicsOf } from '../../../journal/events.ts'
import { writesFirst } from '../../../journal/order.ts'
import { textOf } from '../../../journal/text.ts'
import { isTraffic } from '../../../journal/traffic.ts'
import type { Client } from '../../client/client.ts'
import { JournalReader } from '../../client/journal.ts'
import type { Journal } from '../answers.ts'

const MAX_EVENTS = 2000
const MAX_COUNTS = 20_000

const SHOWN_KINDS: Record<'all' | 'changes' | 'refusals', (event: ClusterEvent) => boolean> = {
  all: () => true,
  changes: (event) => !isTraffic(event),
  refusals: ({ kind }) => kind === 'refused' || kind === 'gap',
}

/** The records that have passed between a topic and a writer, a group, or a reader outside of groups. */
export interface Count {
  readonly role: 'writer' | 'group' | 'reader'
  readonly id: string
  readonly topic: string
  /** Null if some of the records may have gone to another group. */
  readonly total: number | null
}

export const keyOf = ({ role, id, topic }: Omit<Count, 'total'>): string => `${role} ${topic} ${id}`

/**
 * A tail belongs to one Kafka client, and so to one login, whose ACLs the brokers have applied. It ends with that client
 * after a minute, so that a change of the ACLs also reaches the past.
 */
const tails = new WeakMap<Client, JournalTail>()
let lastEpoch = 0

/** Follows the journals of a cluster for the pages of one user. Each look asks the brokers only for what is new. */
export class JournalTail {
  readonly epoch = ++lastEpoch
  readonly counts = new BoundedMap<string, Count>(MAX_COUNTS)
  /** The client id of each group's latest member. */
  readonly lastMembers = new BoundedMap<string, string>(MAX_COUNTS)
  readonly #reader: JournalReader
  /** Traffic has a list of its own, so that it does not displace the other events. */
  readonly #events = { traffic: [] as Numbered[], others: [] as Numbered[] }
  readonly #gaps = new Map<string, ClusterEvent<'gap'>>()
  #number = 0
  #reading: Promise<void> | undefined

  /** Returns the tail of a client, with the events up to now. */
  static async of(client: Client): Promise<JournalTail> {
    const tail = tails.get(client) ?? new JournalTail(client)
    tails.set(client, tail)
    await client.topics([])
    tail.#reading ??= tail.#read().finally(() => {
      tail.#reading = undefined
    })
    await tail.#reading
    if (!tail.#gaps.has('restarted')) return tail
    // What was counted before a reset no longer holds.
    if (tails.get(client) === tail) tails.delete(client)
    return JournalTail.of(client)
  }

  private constructor(client: Client) {
    this.#reader = new JournalReader(client, client.system.clock)
  }

  /** Whether writes and reads are counted. They are not in production, or on another Kafka. */
  get hasTraffic(): boolean {
    return this.#hasJournal && !this.#gaps.has('no traffic')
  }

  get #hasJournal(): boolean {
    return this.#reader.sinceMs.size > 0
  }

  /** @param matches tests the names of topics, groups and clients. A group also stands for the writes of its member. */
  newest(kinds: keyof typeof SHOWN_KINDS, matches: (name: string) => boolean, limit: number): Journal {
    if (!this.#hasJournal) {
      const reason = this.#gaps.get('unreachable')?.message ?? ''
      return { events: [], hasMore: false, sinceMs: null, unchecked: [`No journal could be read. ${reason}`] }
    }
    const { traffic, others } = this.#events
    const members = new Set([...this.lastMembers].flatMap(([groupId, clientId]) => (matches(groupId) ? clientId : [])))
    const lists = kinds === 'all' ? [traffic, others] : [others]
    // Before the start of a full list, the other one would tell only half of the story.
    const first = Math.max(...lists.map((list) => (list.length === MAX_EVENTS ? list[0]!.number : 0)))
    const found = lists
      .flat()
      .filter(({ number, event }) => number >= first && SHOWN_KINDS[kinds](event))
      .filter(({ event }) => event.kind === 'gap' || namesOf(event).some(matches) || isWrittenBy(members, event))
      .sort((one, other) => other.number - one.number)
    const noTraffic = this.#gaps.get('no traffic')
    return {
      events: found.slice(0, limit).map(({ event }) => ({ atMs: event.atMs, kind: event.kind, text: textOf(event) })),
      hasMore: found.length > limit || first > 0,
      sinceMs: Math.max(...this.#reader.sinceMs.values()),
      unchecked: noTraffic ? [textOf(noTraffic)] : [],
    }
  }

  async #read(): Promise<void> {
    // The first look takes the newest events too. Later ones let them wait for their causes on other brokers.
    for (const event of writesFirst(await this.#reader.read(this.#number === 0))) {
      if (!fits(event, {})) continue
      this.#count(event)
      if (event.kind === 'gap') this.#gaps.set(event.cause, event)
      if (event.kind === 'gap' && event.cause === 'no traffic') continue
      const list = this.#events[isTraffic(event) ? 'traffic' : 'others']
      pushBounded(list, { number: ++this.#number, event }, MAX_EVENTS)
    }
  }

  #count(event: ClusterEvent): void {
    switch (event.kind) {
      case 'wrote':
        this.#add('writer', event.clientId, event.topic, event.isDuplicate ? 0 : event.end - event.start)
        break
      case 'assigned':
        this.lastMembers.set(event.groupId, event.clientId)
        for (const { topic } of event.assignment) this.#add('group', event.groupId, topic, 0)
        break
      case 'received': {
        const { groupIds, clientId, topic, start, end } = event
        if (groupIds.length === 0) this.#add('reader', clientId, topic, end - start)
        for (const id of groupIds) this.#add('group', id, topic, groupIds.length === 1 ? end - start : null)
        break
      }
      case 'topic-deleted':
        for (const [key, { topic }] of this.counts) if (topic === event.topic) this.counts.delete(key)
    }
  }

  #add(role: Count['role'], id: string, topic: string, records: number | null): void {
    const key = keyOf({ role, id, topic })
    const { total = 0 } = this.counts.get(key) ?? {}
    this.counts.set(key, { role, id, topic, total: total === null || records === null ? null : total + records })
  }
}

interface Numbered {
  readonly number: number
  readonly event: ClusterEvent
}

const isWrittenBy = (clientIds: ReadonlySet<string>, event: ClusterEvent): boolean =>
  event.kind === 'wrote' && clientIds.has(event.clientId)

const namesOf = (event: ClusterEvent): string[] => [
  ('clientId' in event && event.clientId) || '',
  ...topicsOf(event),
  ...groupIdsOf(event),
]
