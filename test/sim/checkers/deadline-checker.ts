import { isCalm } from '../progress.ts'
import { must, Violation } from '../violation.ts'
import type { Checker, World } from '../world.ts'

const ENDS_WITHIN_MS = 10_000
const LOOK_EVERY_MS = 250
const DECIDED = { states: ['PrepareCommit', 'PrepareAbort'], producerIds: [], openForMs: -1 }

/** Lists the decided transactions and the moves between log directories that have not ended. */
export function findUnfinished({ nodes }: World): string[] {
  return nodes.flatMap(({ host, components }) => {
    if (components?.broker === undefined) return []
    const { broker, logs } = components
    const listed = broker.transactions.list(DECIDED)
    const decided = typeof listed === 'number' ? [] : listed
    const copies = [...broker.replicas.partitions()].flatMap(({ topic, index }) => logs.future(topic, index) ?? [])
    return [
      ...decided.map(
        ({ transactionalId, state, startMs, producerEpoch }) =>
          `${state} of ${transactionalId} (epoch ${producerEpoch}, begun at ${startMs}) on ${host}`,
      ),
      ...copies.map(({ dir }) => `the move to ${dir} on ${host}`),
    ]
  })
}

/** Checks that such work ends soon while nothing is wrong. Later, an election could start it again and hide the fault. */
export class DeadlineChecker implements Checker {
  readonly #world: World
  #sinceMs = new Map<string, number>()
  #nextLookMs = 0

  constructor(world: World) {
    this.#world = world
    world.eventReaders.push(({ node, event, fields }) => {
      if (event === 'move-failed' && !node.hasBrokenDir)
        world.fail(new Violation('a move fails on healthy disks', `${node.host}: ${JSON.stringify(fields)}`))
    })
  }

  check(): void {
    const nowMs = this.#world.time.monotonicMs()
    if (nowMs < this.#nextLookMs) return
    this.#nextLookMs = nowMs + LOOK_EVERY_MS
    const unfinished = isCalm(this.#world) ? findUnfinished(this.#world) : []
    this.#sinceMs = new Map(unfinished.map((work) => [work, this.#sinceMs.get(work) ?? nowMs]))
    for (const [work, sinceMs] of this.#sinceMs)
      must(nowMs - sinceMs < ENDS_WITHIN_MS, 'work does not end in a healthy cluster', () => work)
  }
}
