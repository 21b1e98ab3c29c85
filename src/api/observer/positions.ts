import type { ReaderPosition } from '../../../protocol/observations.ts'
import { groupBy } from '../../base/group-by.ts'

const MAX_CONNECTIONS = 16

type Position = Pick<ReaderPosition, 'clientId' | 'from' | 'beganAtEndMs'> & { offset: number; movedMs: number }

/** The offsets at which clients fetch one partition. They show where a group is that has not committed there. */
export class Positions {
  /** The key is the client's port, which tells connections apart without keeping closed ones in memory. */
  readonly #byPort = new Map<number, Position>()
  #isComplete = true
  /** The last time at which a connection went back to an earlier offset. */
  rewoundMs: number | undefined = undefined
  /** The last answer to a request for the end offset. */
  toldEnd: { readonly clientId: string; readonly offset: number } | undefined = undefined

  fetched(port: number, clientId: string, offset: number, nowMs: number): void {
    const known = this.#byPort.get(port)
    if (known?.clientId !== clientId) this.#add(port, clientId, offset, nowMs)
    else if (known.offset !== offset) {
      if (offset < known.offset) this.rewoundMs = nowMs
      known.offset = offset
      known.movedMs = nowMs
    }
  }

  #add(port: number, clientId: string, offset: number, nowMs: number): void {
    const beganAtEndMs = this.toldEnd?.offset === offset && this.toldEnd.clientId === clientId ? nowMs : undefined
    if (this.#byPort.size < MAX_CONNECTIONS)
      this.#byPort.set(port, { clientId, from: offset, beganAtEndMs, offset, movedMs: nowMs })
    else this.#isComplete &&= [...this.#byPort.values()].some((one) => one.clientId === clientId && one.from === offset)
  }

  /** Starts again if a position has found no room, which also drops those of closed connections. */
  maybeClear(): void {
    if (!this.#isComplete) this.#byPort.clear()
    this.#isComplete = true
  }

  byClient(): ReaderPosition[] {
    if (!this.#isComplete) return []
    return Array.from(
      groupBy([...this.#byPort.values()], ({ clientId }) => clientId),
      ([clientId, all]) => {
        const highest = (field: 'from' | 'offset' | 'movedMs') => Math.max(...all.map((one) => one[field]))
        const offset = highest('offset')
        // A consumer in a crash loop asks for the same offset on each new connection, which is no progress.
        const movedMs = all.every((one) => one.offset === offset)
          ? Math.min(...all.map((one) => one.movedMs))
          : highest('movedMs')
        const from = highest('from')
        const lowestFrom = Math.min(...all.map((one) => one.from))
        const beginning = lowestFrom < from ? { lowestFrom } : { beganAtEndMs: all[0]!.beganAtEndMs }
        return { clientId, from, ...beginning, offset, movedMs }
      },
    )
  }
}
