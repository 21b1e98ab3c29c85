import { setTimeout as sleep } from 'node:timers/promises'

/** Sends the records of the outbox in their order. Returns a function that stops it after the current record. */
export function startRelay(store, publisher, { everyMs, onError }) {
  const stopping = new AbortController()
  const { signal } = stopping

  async function sendAll() {
    for (let rows = store.unsent(); rows.length > 0; rows = store.unsent()) {
      for (const { id, topic, message } of rows) {
        if (signal.aborted) return
        // A row goes only after the brokers have its record. After a crash in between, the record is sent again.
        await publisher.send(topic, message)
        store.markSent(id)
      }
    }
  }

  async function run() {
    while (!signal.aborted) {
      await sendAll().catch(onError)
      await sleep(everyMs, undefined, { signal }).catch(() => {})
    }
  }

  const running = run()
  return () => {
    stopping.abort()
    return running
  }
}
