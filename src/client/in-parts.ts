import type { Client } from './client.ts'

/**
 * The maximum number of partitions, topics or groups in one request. A client that runs inside a broker's process uses
 * the smaller limit.
 */
const PART_SIZE = { besideBroker: 50, elsewhere: 2000 }
/**
 * A client inside a broker's process splits a large request into parts. Each part waits for the previous one to finish,
 * but at most this long, so that an unresponsive broker cannot block requests to other brokers.
 */
const MAX_TURN_MS = 20

/**
 * Maps each client to a promise for its most recently queued request. The promise resolves when that request has
 * finished, or has taken MAX_TURN_MS.
 */
const lastTurns = new WeakMap<Client, Promise<void>>()

export const partSize = (client: Client): number =>
  client.isBesideBroker ? PART_SIZE.besideBroker : PART_SIZE.elsewhere

/**
 * Waits until the client may send its next request, and returns a function that the caller must call when that request
 * has finished. A client inside a broker's process sends one request at a time, so that the broker can serve other
 * clients in between. Any other client does not wait.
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

/** Splits a list, such as a list of partitions, into sublists that each fit into one request. */
export async function* inParts<Item>(client: Client, items: readonly Item[]): AsyncGenerator<Item[]> {
  const size = partSize(client)
  for (let start = 0; start < items.length; start += size) {
    // A client that runs in the same process as a broker must not flood that broker. So if the list needs several
    // requests, each one first waits for the client's previous request.
    const endTurn = items.length > size ? await takeTurn(client) : undefined
    try {
      yield items.slice(start, start + size)
    } finally {
      endTurn?.()
    }
  }
}
