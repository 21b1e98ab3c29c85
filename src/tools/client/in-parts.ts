import type { Client } from './client.ts'

/**
 * The maximum number of partitions, topics or groups in one request. A client that runs inside a broker's process uses
 * the smaller limit.
 */
const PART_SIZE = { besideBroker: 50, elsewhere: 2000 }
/**
 * A client inside a broker's process sends the parts of a large request one at a time. If a part takes longer than
 * this, the next one is sent anyway, so that one unresponsive broker cannot hold up the rest.
 */
const MAX_TURN_MS = 20

/**
 * A client inside a broker's process sends the parts of large requests one at a time. This map holds the promise that
 * the client's next part must wait for. The promise resolves when the previous part has finished or has run for
 * MAX_TURN_MS.
 */
const lastTurns = new WeakMap<Client, Promise<void>>()

export const partSize = (client: Client): number =>
  client.isBesideBroker ? PART_SIZE.besideBroker : PART_SIZE.elsewhere

/**
 * Waits for this request's turn, and returns a function that the caller must call when the request has finished. A
 * client that runs inside a broker's process sends only one request at a time, so that the broker can serve other
 * clients in between.
 */
export async function takeTurn(client: Client): Promise<() => void> {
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
    // If the list takes several requests, an in-process client sends them one at a time, so as not to flood the broker.
    const endTurn = items.length > size ? await takeTurn(client) : undefined
    try {
      yield items.slice(start, start + size)
    } finally {
      endTurn?.()
    }
  }
}

/** The requests for this many items are in flight together, so that they share their round trips. */
const ITEMS_AT_ONCE = 250

/** Asks about many items, such as groups, at once. The results keep their order, and the first failure is thrown. */
export async function askAll<Item, Result>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  while (results.length < items.length)
    for (const one of await Promise.allSettled(items.slice(results.length, results.length + ITEMS_AT_ONCE).map(ask))) {
      if (one.status === 'rejected') throw one.reason
      results.push(one.value)
    }
  return results
}
