import { BoundedMap } from '../../../base/bounded.ts'
import { groupBy } from '../../../base/group-by.ts'
import { count, listed } from '../../../base/words.ts'
import { isLookingGroup } from '../../../clients/identity.ts'
import type { ClusterEvent } from '../../../journal/events.ts'
import { textOf } from '../../../journal/text.ts'

const MAX_LINES = 10
const MAX_TOPICS = 1000
/** A group that keeps beginning partitions gets its line after this many rounds. */
const MAX_ROUNDS = 4

type Began = ClusterEvent<'began'>
type Told = Began | ClusterEvent<'topic-created'>

/** A seek of a running consumer is no start, and may happen for each record. */
const isStart = ({ groupIds, reason, was, commit }: Began): boolean =>
  !groupIds.every(isLookingGroup) && reason !== 'continued' && (was === undefined || commit !== undefined)

/** Words the created topics and the starts of groups. An event waits one round, since more of it may follow. */
export class EventLines {
  readonly #readyMs: number
  readonly #waiting = new Map<string, { readonly events: Told[]; rounds: number; isNew: boolean }>()
  readonly #toldTopicIds = new BoundedMap<string, true>(MAX_TOPICS)

  /** @param readyMs topics from before this time are those of the start's options */
  constructor(readyMs: number) {
    this.#readyMs = readyMs
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0
  }

  add(event: ClusterEvent): void {
    if (event.kind === 'began' && isStart(event)) this.#hold(JSON.stringify([event.topic, event.groupIds]), event)
    else if (event.kind === 'topic-created' && event.atMs > this.#readyMs && !this.#toldTopicIds.has(event.topicId))
      this.#hold(event.topicId, event)
  }

  /** Ends a round, and returns the lines that are complete, or all of them. */
  take(isAll = false): string[] {
    const lines: string[] = []
    for (const [key, one] of this.#waiting) {
      const waits = !isAll && one.isNew && ++one.rounds < MAX_ROUNDS
      one.isNew = false
      if (waits) continue
      this.#waiting.delete(key)
      const last = one.events.at(-1)!
      if (last.kind === 'topic-created') this.#toldTopicIds.set(key, true)
      lines.push(last.kind === 'began' ? startText(one.events as Began[]) : textOf(last))
    }
    if (lines.length <= MAX_LINES + 1) return lines
    const rest = `${lines.length - MAX_LINES} more topics and starts of groups are left out; odradek watch lists them`
    return [...lines.slice(0, MAX_LINES), rest]
  }

  #hold(key: string, event: Told): void {
    const one = this.#waiting.get(key) ?? { events: [], rounds: 0, isNew: true }
    this.#waiting.set(key, Object.assign(one, { isNew: true }))
    one.events.push(event)
  }
}

function whyOf({ reason, commit }: Began): string {
  if (reason === 'commit') return 'its commit'
  if (reason === 'out of range') return 'another offset, since the log does not have its commit'
  if (reason === 'seek') return 'an offset that its client has chosen'
  return `the ${reason}${commit === undefined ? '' : ', since it has no commit'}`
}

/** After a rebalance within one start, a partition counts with its first reader. */
function startText(all: readonly Began[]): string {
  const starts = [...groupBy(all, ({ partition }) => partition).values()].map(([first]) => first!)
  if (starts.length === 1) return textOf(starts[0]!)
  starts.sort((one, other) => one.partition - other.partition)
  const { groupIds, topic } = starts[0]!
  const clauses = Array.from(
    groupBy(starts, whyOf),
    ([why, alike]) =>
      `${alike.length === 1 ? `${topic}-${alike[0]!.partition}` : `${topic} (${alike.length} partitions)`} at ${why}`,
  )
  const skipped = starts.reduce((sum, one) => sum + (one.skipped ? one.skipped.end - one.skipped.start : 0), 0)
  const loss = skipped > 0 ? `. It will not get ${count(skipped, 'record')}` : ''
  return `${groupIds.length > 1 ? 'one of ' : ''}${listed(groupIds)} began ${clauses.join('; ')}${loss}`
}
