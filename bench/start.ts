import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { residentMiB, type StartedBroker, withBroker } from './child.ts'
import { buildCommit } from './commit.ts'
import { groupOffsets } from './group-offsets.ts'
import type { Settings } from './main.ts'
import { median, mediansOf, round } from './numbers.ts'
import { batchOf, produceRequest, sendOnce } from './workload.ts'

const IDLE_MS = 1500
const REQUEST = produceRequest('bench', 1, batchOf(100, 80))
const TOPIC_ARGS = ['--topic', 'bench:1']

/**
 * Measures how long a broker with an empty data directory takes to become ready and to acknowledge its first record.
 * The baseline is the run time of `node -e 0`. Also measures the memory of the idle broker, and the start time with
 * many committed offsets, before and after they are compacted.
 */
export async function start({ rounds, commit }: Settings): Promise<object> {
  if (commit !== null) return startAgainst(commit, rounds)
  const rows = []
  for (let round = 0; round <= rounds; round++) {
    const nodeFrom = performance.now()
    spawnSync(process.execPath, ['-e', '0'])
    const nodeMs = performance.now() - nodeFrom
    rows.push({ nodeMs, ...(await withBroker(timesOf, TOPIC_ARGS)) })
  }
  // The first round is left out of the result, because it only serves to load the program's files into the page cache.
  const { nodeMs, readyMs, firstAckMs } = mediansOf(rows.slice(1))
  return {
    nodeMs: round(nodeMs, 1),
    readyMs: round(readyMs, 1),
    firstAckMs: round(firstAckMs, 1),
    readyRatio: round(readyMs / nodeMs, 2),
    firstAckRatio: round(firstAckMs / nodeMs, 2),
    idleMiB: round(await withBroker(idleMiB, TOPIC_ARGS), 1),
    groupOffsets: await groupOffsets(),
  }
}

/**
 * Compares broker startup in this build and in a build of `commit`. Measures the time until the broker is ready, the
 * time until it acknowledges a first record, and its memory when idle. Returns these figures for both builds, with the
 * ratio of this build to the other.
 */
async function startAgainst(commit: string, rounds: number): Promise<object> {
  const other = buildCommit(commit)
  try {
    const binaries = { own: undefined, other: other.binary }
    const pairs = []
    for (let at = 0; at <= rounds; at++) {
      const sums = { own: { readyMs: 0, firstAckMs: 0 }, other: { readyMs: 0, firstAckMs: 0 } }
      // Each build runs twice, in the order A, B, B, A, so that neither build has an advantage if the machine gets
      // steadily slower or faster during the round.
      for (const version of ['own', 'other', 'other', 'own'] as const) {
        const { readyMs, firstAckMs } = await withBroker(timesOf, TOPIC_ARGS, binaries[version])
        sums[version].readyMs += readyMs / 2
        sums[version].firstAckMs += firstAckMs / 2
      }
      pairs.push(sums)
    }
    const measured = pairs.slice(1)
    const compared = (figure: 'readyMs' | 'firstAckMs') => ({
      own: round(median(measured.map(({ own }) => own[figure])), 1),
      other: round(median(measured.map(({ other }) => other[figure])), 1),
      ratio: round(median(measured.map(({ own, other }) => own[figure] / other[figure])), 2),
    })
    const own = await withBroker(idleMiB, TOPIC_ARGS)
    const others = await withBroker(idleMiB, TOPIC_ARGS, other.binary)
    return {
      commit,
      readyMs: compared('readyMs'),
      firstAckMs: compared('firstAckMs'),
      idleMiB: { own: round(own, 1), other: round(others, 1), ratio: round(own / others, 2) },
    }
  } finally {
    other.remove()
  }
}

async function timesOf({ address, readyMs, spawnedAt }: StartedBroker) {
  await sendOnce(address, REQUEST)
  return { readyMs, firstAckMs: performance.now() - spawnedAt }
}

/**
 * Returns the resident memory of a broker that has been idle since it received its first record. Returns NaN on a
 * system without /proc.
 */
async function idleMiB(broker: StartedBroker): Promise<number> {
  await timesOf(broker)
  await sleep(IDLE_MS)
  return residentMiB(broker.pid) ?? Number.NaN
}
