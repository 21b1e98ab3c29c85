import { BoundedMap } from '../../../base/bounded.ts'
import { count, listed } from '../../../base/words.ts'
import { isLookingGroup } from '../../../clients/identity.ts'
import type { ClusterEvent } from '../../../journal/events.ts'
import { readerOf, textOf } from '../../../journal/text.ts'
import { partitionKey } from '../../../tools/client/topic-partitions.ts'

const MAX_LINES = 15
const MAX_TOLD = 1000
/** While events keep coming, their lines appear after this many rounds. */
const MAX_ROUNDS = 4

type Began = ClusterEvent<'began'>
type Created = ClusterEvent<'topic-created'>

/** A seek of a running consumer is no start, and may happen for each record. */
export const isStart = ({ groupIds, reason, was, commit }: Began): boolean =>
  !groupIds.every(isLookingGroup) && reason !== 'continued' && (was === undefined || commit !== undefined)

/** A presumed reader may be another program, so it shares no line with the group's own. */
const whoKey = ({ groupIds, isPresumed, clientId }: Began): string => JSON.stringify([groupIds, isPresumed && clientId])

/**
 * Words the new topics of each client, the start of each group, and members without a subscription. The lines wait for
 * a round without such events, since more of a start may follow.
 */
export class EventLines {
  readonly #readyMs: number
  /** By topic id. A second event of a topic adds the client that has asked for it. */
  readonly #topics = new Map<string, Created>()
  /** By member id. */
  readonly #unsubscribed = new Map<string, ClusterEvent<'assigned'>>()
  /** By partition and `whoKey`. After a rebalance within one start, a partition counts with its first reader. */
  readonly #starts = new Map<string, Began>()
  readonly #toldIds = new BoundedMap<string, true>(MAX_TOLD)
  #rounds = 0
  #sizeAtLastRound = 0

  /** @param readyMs topics from before this time are those of the start's options */
  constructor(readyMs: number) {
    this.#readyMs = readyMs
  }

  get isWaiting(): boolean {
    return this.#size > 0
  }

  get #size(): number {
    return this.#topics.size + this.#unsubscribed.size + this.#starts.size
  }

  add(event: ClusterEvent): void {
    if (event.kind === 'began' && isStart(event)) {
      const key = `${partitionKey(event)} ${whoKey(event)}`
      if (!this.#starts.has(key)) this.#starts.set(key, event)
    } else if (event.kind === 'topic-created' && event.atMs > this.#readyMs && !this.#toldIds.has(event.topicId)) {
      this.#topics.set(event.topicId, event)
    } else if (event.kind === 'assigned' && !this.#toldIds.has(event.memberId)) {
      if (event.subscription?.topics.length === 0 && event.assignment.length === 0)
        this.#unsubscribed.set(event.memberId, event)
      else this.#unsubscribed.delete(event.memberId)
    }
  }

  /** Ends a round, and returns the lines if they are complete, or in any case. */
  take(isAll = false): string[] {
    const waits = !isAll && this.#size > this.#sizeAtLastRound && ++this.#rounds < MAX_ROUNDS
    this.#sizeAtLastRound = waits ? this.#size : 0
    if (waits) return []
    this.#rounds = 0
    const lines = [
      ...Array.from(Map.groupBy([...this.#topics.values()], ({ clientId }) => clientId).values(), topicsText),
      ...new Set(Array.from(this.#unsubscribed.values(), textOf)),
      ...Array.from(Map.groupBy([...this.#starts.values()], whoKey).values(), startText),
    ]
    for (const id of [...this.#topics.keys(), ...this.#unsubscribed.keys()]) this.#toldIds.set(id, true)
    for (const events of [this.#topics, this.#unsubscribed, this.#starts]) events.clear()
    if (lines.length <= MAX_LINES + 1) return lines
    const rest = `${lines.length - MAX_LINES} more lines on topics and groups are left out; odradek watch has them`
    return [...lines.slice(0, MAX_LINES), rest]
  }
}

function topicsText(events: readonly Created[]): string {
  if (events.length === 1) return textOf(events[0]!)
  const { clientId, partitions } = events[0]!
  const size = events.every((one) => one.partitions === partitions)
    ? ` with ${count(partitions, 'partition')} each`
    : ''
  const cause = clientId === undefined ? '' : `, because ${clientId || 'a client without an id'} asked for them`
  return `${count(events.length, 'topic')} were created${size}${cause}: ${listed(events.map(({ topic }) => topic))}`
}

function whyOf({ reason, commit }: Began): string {
  if (reason === 'commit') return 'its commit'
  if (reason === 'deleted topic') return 'its position in the deleted topic of that name'
  if (reason === 'out of range') return 'another offset, since the log does not have its commit'
  if (reason === 'seek') return 'an offset that its client has chosen'
  return `the ${reason}${commit === undefined ? '' : ', since it has no commit'}`
}

const topicsIn = (starts: readonly Began[]): string => listed(starts.map(({ topic }) => topic).sort())

function lossOf(starts: readonly Began[], how: 'skipped' | 'abandoned'): string[] {
  const losing = starts.filter((one) => one[how])
  const offsets = losing.reduce((sum, one) => sum + one[how]!.end - one[how]!.start, 0)
  const again = how === 'abandoned' ? ' again, which it has received and not committed' : ''
  return offsets > 0 ? [`${count(offsets, 'offset')} of ${topicsIn(losing)}${again}`] : []
}

function startText(starts: Began[]): string {
  if (starts.length === 1) return textOf(starts[0]!)
  starts.sort((one, other) => one.partition - other.partition)
  const clauses = Array.from(
    Map.groupBy(starts, whyOf),
    ([why, alike]) =>
      `${alike.length === 1 ? partitionKey(alike[0]!) : `${topicsIn(alike)} (${alike.length} partitions)`} at ${why}`,
  )
  const losses = [...lossOf(starts, 'skipped'), ...lossOf(starts, 'abandoned')]
  const loss = losses.length > 0 ? `. It will not get ${losses.join(', nor ')}` : ''
  return `${readerOf(starts[0]!)} began ${clauses.join('; ')}${loss}`
}
