import type { Client } from './client.ts'

/**
 * The maximum number of partitions, topics or groups in one request. A client that runs inside a broker's process uses
 * the smaller limit.
 */
const PART_SIZE = { besideBroker: 50, elsewhere: 2000 }
/**
 * The longest time that a queued request waits for the response to the previous request. It keeps an unresponsive
 * broker from delaying the requests to other brokers.
 */
const MAX_TURN_MS = 20

/** Maps each client to a promise that resolves when its most recently queued request has finished. */
const lastTurns = new WeakMap<Client, Promise<void>>()

export const partSize = (client: Client): number =>
  client.isBesideBroker ? PART_SIZE.besideBroker : PART_SIZE.elsewhere

/**
 * Waits until the client's earlier requests are answered, and returns the function to call after this request. A client
 * in a broker's process sends one request at a time, so that the broker serves other clients in between. Any other
 * client does not wait.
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

/** Splits a long list into sublists of one request each, and yields each sublist when its request may be sent. */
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
