import type { Client } from '../../client/client.ts'
import type { Page } from './page.ts'
import { PartitionScan } from './partition-scan.ts'

/**
 * How many partitions a search reads at once, and how many bytes each Fetch asks for. If the broker runs in this
 * process, the search makes small reads one at a time, so that the broker's clients are not delayed. For remote
 * brokers, reading in parallel hides the network latency.
 */
export const readingOf = (client: Client) =>
  client.isBesideBroker ? { readers: 1, fetchBytes: 128 * 1024 } : { readers: 8, fetchBytes: 1024 * 1024 }

/** The first steps of this many scans share a Fetch for each leader. */
const SCANS_PER_PEEK = 200
/** With fewer scans, a larger first read saves more. */
const LEAST_SCANS_TO_PEEK = 16

interface Turns {
  readonly readers: number
  /** Called after each step. Only a step ends a search, so that it makes progress however late its thread runs. */
  isOver(): boolean
  /** The scan is given up after this call. */
  onFailure(scan: PartitionScan, error: unknown): void
}

/** Lets the scans take steps in turn, and adds their matches to the page. Returns those whose turn would be next. */
export async function runScans(scans: readonly PartitionScan[], page: Page, turns: Turns): Promise<PartitionScan[]> {
  const waiting = scans.filter(({ remaining }) => remaining > 0)
  let isOver = false
  const unread = waiting.length < LEAST_SCANS_TO_PEEK ? [] : [...waiting]
  const read = async () => {
    while (waiting.length > 0 && !isOver) {
      const scan = waiting.shift()!
      if (scan === unread[0]) peekAt(unread.splice(0, SCANS_PER_PEEK).filter((one) => !page.isClosedTo(one)))
      if (page.isClosedTo(scan)) continue
      try {
        page.add(scan, await scan.step())
        if (scan.remaining > 0) waiting.push(scan)
      } catch (error) {
        turns.onFailure(scan, error)
      }
      isOver = turns.isOver()
    }
  }
  await Promise.all(Array.from({ length: turns.readers }, read))
  return waiting
}

function peekAt(scans: readonly PartitionScan[]): void {
  for (const ofLeader of Map.groupBy(scans, ({ from }) => from.leaderId).values()) PartitionScan.peek(ofLeader)
}
