// Measures what an idle local cluster with a data directory writes. Needs Linux.
import { setTimeout as sleep } from 'node:timers/promises'
import { withBroker, writtenBytes } from './child.ts'
import type { Settings } from './main.ts'
import { round } from './numbers.ts'

const MAX_KB_PER_SECOND = 5
/** The first checkpoints after a start are no part of idling. */
const SETTLE_MS = 10_000

export async function idle({ seconds }: Settings): Promise<object> {
  const kBPerSecond = await withBroker(
    async ({ pid }) => {
      await sleep(SETTLE_MS)
      const before = writtenBytes(pid)
      await sleep(seconds * 1000)
      return (writtenBytes(pid) - before) / 1000 / seconds
    },
    ['--brokers', '3', '--topic', 'orders:3'],
  )
  if (kBPerSecond >= MAX_KB_PER_SECOND) process.exitCode = 1
  return { kBPerSecond: round(kBPerSecond) }
}
