import type { Client } from './client.ts'

/** Partitions, topics or groups in one request. */
const PART_SIZE = { besideBroker: 50, elsewhere: 2000 }
const PAUSE_MS = 1

/** The last pause that a client has asked for. */
const pauses = new WeakMap<Client, Promise<void>>()

/**
 * Yields the items for one request at a time. A client beside a broker asks in small parts with pauses, in which the
 * broker serves its other clients. All work of that client takes turns, so that two parts do not fall into one pause.
 */
export async function* inParts<Item>(client: Client, items: readonly Item[]): AsyncGenerator<Item[]> {
  const size = client.isBesideBroker ? PART_SIZE.besideBroker : PART_SIZE.elsewhere
  for (let start = 0; start < items.length; start += size) {
    if (client.isBesideBroker && items.length > size) {
      const pause = (pauses.get(client) ?? Promise.resolve()).then(() => client.pause(PAUSE_MS))
      pauses.set(client, pause)
      await pause
    }
    yield items.slice(start, start + size)
  }
}
