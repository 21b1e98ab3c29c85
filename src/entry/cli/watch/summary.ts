import { count } from '../../../base/words.ts'
import { timeOf } from '../../../journal/line.ts'
import { readerOf } from '../../../journal/text.ts'
import type { Traffic } from '../../../journal/traffic.ts'

/** A line names this many writers, and as many readers. */
const MAX_NAMED = 5

export const lastMsOf = (event: Traffic): number => ('lastMs' in event ? event.lastMs : event.atMs)

/** Returns the client or the group that has caused an event. */
export function actorOf(event: Traffic): string {
  if (event.kind === 'committed' || event.kind === 'acknowledged') return event.groupId
  return event.kind === 'received' ? readerOf(event) : event.clientId || 'a client without an id'
}

interface Action {
  readonly verb: string
  readonly unit?: string
  readonly amount: number
}

/** A read counts offsets, which include transaction markers and the gaps of compaction. */
function actionOf(event: Traffic): Action {
  if (event.kind === 'committed') return { verb: 'committed', amount: 1 }
  if (event.kind === 'transaction') return { verb: event.outcome, unit: 'transaction', amount: 1 }
  const amount = event.end - event.start
  if (event.kind === 'wrote') return { verb: event.isDuplicate ? 'repeated' : 'wrote', unit: 'record', amount }
  return { verb: event.kind === 'received' ? 'received' : event.outcome, unit: 'offset', amount }
}

/** By actor, and then by verb. */
type Actions = Map<string, Map<string, Action>>

/** Adds up the traffic of one topic, or the committed transactions, for one line. */
export class Summary {
  readonly kind = 'summary'
  /** The time of its last event. */
  atMs = 0
  readonly #first: Traffic
  readonly #writers: Actions = new Map()
  readonly #readers: Actions = new Map()

  constructor(first: Traffic) {
    this.#first = first
    this.add(first)
  }

  add(event: Traffic): void {
    const [actor, action] = [actorOf(event), actionOf(event)]
    const side = event.kind === 'wrote' ? this.#writers : this.#readers
    const actions = side.get(actor) ?? new Map<string, Action>()
    actions.set(action.verb, { ...action, amount: action.amount + (actions.get(action.verb)?.amount ?? 0) })
    side.set(actor, actions)
    this.atMs = Math.max(this.atMs, lastMsOf(event))
  }

  /** The names in the text are the clients' own, which a terminal must escape. */
  get text(): string {
    const first = this.#first
    const clauses = [...clausesOf(this.#writers), ...clausesOf(this.#readers)]
    return `${'topic' in first ? `${first.topic} ` : ''}since ${timeOf(first.atMs, this.atMs)}: ${clauses.join('; ')}`
  }
}

function clausesOf(side: Actions): string[] {
  const named = [...side.keys()].sort().slice(0, MAX_NAMED)
  const clauses = named.map((actor) => {
    const actions = [...side.get(actor)!.values()].sort((one, other) => Number(!one.unit) - Number(!other.unit))
    return `${actor} ${actions.map(({ verb, unit, amount }) => (unit ? `${verb} ${count(amount, unit)}` : verb)).join(' and ')}`
  })
  return side.size > MAX_NAMED ? [...clauses, `and ${count(side.size - MAX_NAMED, 'other')}`] : clauses
}
