// Lets a wait ask the process of its caller whether a service is idle. The question is the response to the pending
// request, and the response to the answer is the next question, or the result. So the caller needs no server.
import { BoundedMap } from '../../../base/bounded.ts'
import type { IdleService } from '../application/idleness.ts'

/** Only callers that die leave questions open. */
const MAX_OPEN = 1000

export interface Asking {
  readonly question?: { readonly id: number; readonly service: string; readonly withinMs: number }
}

/** With neither field, the function has not returned in time. */
export interface Answer {
  readonly idle?: boolean | undefined
  readonly error?: string | undefined
}

export class Questions {
  readonly #open = new BoundedMap<number, (answer: Answer) => Promise<Asking>>(MAX_OPEN)
  #lastId = 0

  /** Resolves with the first question of `work`, or else with its result. A service has the group of its name. */
  start<Result extends object>(
    names: readonly string[],
    work: (services: readonly IdleService[]) => Promise<Result>,
  ): Promise<Result | Required<Asking>> {
    let next = Promise.withResolvers<Required<Asking>>()
    const first = next.promise
    const ask = (service: string, withinMs: number): Promise<boolean> => {
      const [id, answer] = [++this.#lastId, Promise.withResolvers<boolean>()]
      const following = Promise.withResolvers<Required<Asking>>()
      this.#open.set(id, ({ idle, error }) => {
        if (error !== undefined) answer.reject(error)
        else if (idle !== undefined) answer.resolve(idle)
        return Promise.race([result, following.promise])
      })
      next.resolve({ question: { id, service, withinMs } })
      next = following
      return answer.promise
    }
    const result = work(names.map((name) => ({ name, groupIds: [name], ask: (withinMs) => ask(name, withinMs) })))
    return Promise.race([result, first])
  }

  answer(id: number, answer: Answer): Promise<Asking> {
    const take = this.#open.get(id)
    if (take === undefined) throw new RangeError(`there is no open question ${id}: answer each question once`)
    this.#open.delete(id)
    return take(answer)
  }
}
