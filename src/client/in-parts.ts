import type { Client } from './client.ts'

/** Partitions, topics or groups in one request. */
const PART_SIZE = { besideBroker: 50, elsewhere: 2000 }
/** After this time the next turn begins anyway, so that a broker that does not answer holds up only its own parts. */
const MAX_TURN_MS = 20

/** The end of the last turn that a client has given out. */
const lastTurns = new WeakMap<Client, Promise<void>>()

export const partSize = (client: Client): number =>
  client.isBesideBroker ? PART_SIZE.besideBroker : PART_SIZE.elsewhere

/**
 * Waits for a turn, and returns the function that ends it. All work of a client beside a broker takes turns, so that the
 * broker serves its other clients between two parts. Any other client has its turn at once.
 */
async function takeTurn(client: Client): Promise<() => void> {
  if (!client.isBesideBroker) return () => {}
  const before = lastTurns.get(client)
  let end = () => {}
  const turn = new Promise<void>((resolve) => {
    end = resolve
  })
  lastTurns.set(client, turn)
  await before
  const timer = client.system.timers.after(MAX_TURN_MS, end)
  return () => {
    timer.cancel()
    end()
  }
}

/** Yields the items for one request at a time. Each of several parts takes a turn. */
export async function* inParts<Item>(client: Client, items: readonly Item[]): AsyncGenerator<Item[]> {
  const size = partSize(client)
  for (let start = 0; start < items.length; start += size) {
    const endTurn = items.length > size ? await takeTurn(client) : undefined
    try {
      yield items.slice(start, start + size)
    } finally {
      endTurn?.()
    }
  }
}
