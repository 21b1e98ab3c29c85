import type { ClusterClient } from './cluster-client.ts'
import type { Checks } from './outcome.ts'
import { sleep } from './waiting.ts'

/**
 * How long to wait for all records to become readable. After a leader change, the high watermark can lag until the
 * followers have fetched from the new leader.
 */
const SHOWN_WITHIN_MS = 10_000

/**
 * Waits for the high watermark to catch up, and then checks that partition 0 of the topic contains exactly the records
 * in `wanted`.
 */
export async function checkRecords(
  client: ClusterClient,
  checks: Checks,
  topic: string,
  name: string,
  wanted: readonly string[],
): Promise<void> {
  const deadline = performance.now() + SHOWN_WITHIN_MS
  let values: string[]
  do {
    values = (await client.readAll(topic, 0)).map(({ value }) => value ?? '')
    if (!isPrefix(values, wanted)) break
    await sleep(50)
  } while (performance.now() < deadline)
  checks.check(name, values.join('\n') === wanted.join('\n'), () => JSON.stringify(values))
}

/** Returns whether `values` is a proper prefix of `wanted`. */
const isPrefix = (values: readonly string[], wanted: readonly string[]): boolean =>
  values.length < wanted.length && values.every((value, index) => value === wanted[index])
