// Large batches and compaction, with clients that cost little: this build with and without codec threads, another
// build, Apache Kafka, and the floor.
import { Codec } from '../../../protocol/compression/index.ts'
import { type NodeProgram, type Nodes, ODRADEK } from '../../../test/soak/nodes.ts'
import { apacheKafkaOf, buildAt, startNodes } from '../../both-brokers.ts'
import { buildCommit } from '../../commit.ts'
import type { Settings } from '../../main.ts'
import { median } from '../../numbers.ts'
import { type Contender, inTurns } from '../contender.ts'
import { withSpread } from '../summary.ts'
import { CONFIG, WITHOUT_SCRUBBER } from '../testbed.ts'
import { warmUp, withJitShare } from '../warm-up.ts'
import { compacting } from './compaction.ts'
import { type ProduceLoad, producing } from './produce.ts'
import type { Rounds } from './topic.ts'

const SIDES = {
  ours: 'Odradek',
  alone: 'Without threads',
  other: 'The other build',
  theirs: 'Apache Kafka',
  floor: 'Floor',
} as const
type Side = keyof typeof SIDES

/** The cells of one row, by unit and side. `limit` has Odradek's ratio beside its limit. */
export type LargeSummary = Record<string, Partial<Record<Side | 'limit', string>>>

/** A bound for Odradek's figure, divided by that of another side in the same round. */
interface Limit {
  readonly unit: string
  readonly side: Side
  readonly is: 'at least' | 'at most'
  readonly ratio: number
}

const NEAR_FLOOR: Limit = { unit: 'CPU s/GB', side: 'floor', is: 'at most', ratio: 1.25 }
const THROUGHPUT: Limit = { unit: 'MB/s', side: 'theirs', is: 'at least', ratio: 0.9 }
const SMALL_WRITE: Limit = { unit: 'p99 ms', side: 'theirs', is: 'at most', ratio: 1.2 }
const DURATION: Limit = { unit: 's', side: 'theirs', is: 'at most', ratio: 1 }

export interface LargeRow {
  readonly name: string
  readonly kind: 'produce' | 'compaction'
  readonly nodes: number
  readonly limits: readonly Limit[]
  /** Encodes the batches. */
  prepare(settings: Settings): Rounds
}

const produce = (name: string, load: ProduceLoad, ...limits: Limit[]): LargeRow => ({
  name,
  kind: 'produce',
  nodes: load.nodes ?? 1,
  limits: [NEAR_FLOOR, THROUGHPUT, ...limits],
  prepare: (settings) => producing(load, settings),
})
const compaction = (name: string, codec: Codec): LargeRow => ({
  name,
  kind: 'compaction',
  nodes: 1,
  limits: [DURATION],
  prepare: (settings) => compacting(codec, settings),
})

export const LARGE_ROWS: readonly LargeRow[] = [
  produce('16 KiB, lz4', { batchBytes: 16 * 1024, codec: Codec.LZ4 }),
  produce('900 kB, plain', { batchBytes: 900_000 }),
  produce('900 kB, lz4', { batchBytes: 900_000, codec: Codec.LZ4 }),
  produce('900 kB, zstd', { batchBytes: 900_000, codec: Codec.ZSTD }),
  produce('900 kB, gzip', { batchBytes: 900_000, codec: Codec.GZIP }),
  produce('200 kB, plain, values of 20 bytes', { batchBytes: 200_000, valueBytes: 20 }),
  produce('One plain record of 8 MB', { batchBytes: 8_000_000, valueBytes: 8_000_000 }, SMALL_WRITE),
  produce('200 kB, recompressed to lz4', { batchBytes: 200_000, stored: 'lz4' }),
  produce('200 kB, recompressed to zstd', { batchBytes: 200_000, stored: 'zstd' }),
  produce('200 kB, recompressed to gzip', { batchBytes: 200_000, stored: 'gzip' }),
  compaction('Compaction, plain', Codec.NONE),
  compaction('Compaction, lz4', Codec.LZ4),
  compaction('Compaction, zstd', Codec.ZSTD),
  produce('Three nodes, gzip of 900 kB', { batchBytes: 900_000, codec: Codec.GZIP, nodes: 3 }),
]

export const LARGE_SIZES = { rounds: 5, seconds: 2, megabytes: 150 }
const BUILD_WARM_UP_SECONDS = 3
const BROKER_CONFIG = { ...CONFIG, ...WITHOUT_SCRUBBER, 'log.cleaner.backoff.ms': '100' }

export async function large(settings: Settings): Promise<object> {
  const parts = settings.workloads
  const unknown = parts.find((part) => !LARGE_ROWS.some(({ name }) => name.includes(part)))
  if (unknown !== undefined)
    throw new Error(`no row has "${unknown}" in its name: ${LARGE_ROWS.map(({ name }) => name).join('; ')}`)
  const rows = LARGE_ROWS.filter(({ name }) => parts.length === 0 || parts.some((part) => name.includes(part)))
  const results: Record<string, unknown> = Object.fromEntries(rows.map(({ name }) => [name, 'failed']))
  await measureLarge(rows, settings, (name, summary) => {
    results[name] = summary
  })
  return results
}

/** Goes on after a row that fails, and then sets the exit code. */
export async function measureLarge(
  rows: readonly LargeRow[],
  settings: Settings,
  onRow: (name: string, summary: LargeSummary) => void,
): Promise<void> {
  const other = settings.commit === null ? undefined : buildCommit(settings.commit)
  try {
    for (const count of new Set(rows.map(({ nodes }) => nodes)))
      await withSides(count, other?.binary, async (sides) => {
        if (!settings.isTrial) await warmUpBuilds(sides, settings)
        process.stderr.write(
          `| Row | Unit | ${columnsOf(sides)
            .map((side) => SIDES[side])
            .join(' | ')} | Limit |\n`,
        )
        for (const row of rows.filter(({ nodes }) => nodes === count)) {
          try {
            onRow(row.name, await measureRow(row, sides, settings))
          } catch (error) {
            process.stderr.write(`${row.name} failed: ${(error as Error).stack}\n`)
            process.exitCode = 1
          }
        }
      })
  } finally {
    other?.remove()
  }
}

async function withSides(
  count: number,
  other: string | undefined,
  work: (sides: ReadonlyMap<Side, Contender>) => Promise<void>,
): Promise<void> {
  const sides = new Map<Side, Nodes>()
  const start = async (side: Side, program: (id: number) => NodeProgram, config = {}) =>
    sides.set(side, await startNodes(count, program, { config: { ...BROKER_CONFIG, ...config } }))
  try {
    await start('ours', () => ODRADEK)
    await start('alone', () => ODRADEK, { 'odradek.codec.threads': '0' })
    if (other !== undefined) await start('other', () => buildAt(other))
    await start('theirs', apacheKafkaOf(count))
    await work(sides)
  } finally {
    for (const nodes of sides.values()) {
      nodes.end()
      nodes.remove()
    }
  }
}

/** The lead-in of a round is too short for V8 to optimize the path of a request. */
async function warmUpBuilds(sides: ReadonlyMap<Side, Contender>, settings: Settings): Promise<void> {
  const { broker } = producing({ batchBytes: 4096, codec: Codec.LZ4 }, { ...settings, seconds: BUILD_WARM_UP_SECONDS })
  for (const [side, contender] of sides) if (side !== 'theirs') await broker(contender, false)
}

const columnsOf = (sides: ReadonlyMap<Side, Contender>): Side[] => [...sides.keys(), 'floor']

function judged({ side, is, ratio }: Limit, ratios: readonly number[]): string {
  const isMet = is === 'at most' ? median(ratios) <= ratio : median(ratios) >= ratio
  return `${withSpread(ratios)} of ${side === 'floor' ? 'the floor' : SIDES[side]}; ${is} ${ratio}: ${isMet ? 'met' : 'missed'}`
}

async function measureRow(row: LargeRow, all: ReadonlyMap<Side, Contender>, settings: Settings): Promise<LargeSummary> {
  const { broker, floor } = row.prepare(settings)
  // Compaction uses no thread.
  const sides = columnsOf(all).filter((side) => row.kind === 'produce' || side !== 'alone')
  const warmUpRound = (jvm: Contender) => withJitShare(jvm, () => broker(jvm, true))
  const warmUps = settings.isTrial ? [] : await warmUp([all.get('theirs')!], warmUpRound)
  const rounds = await inTurns(sides, settings.rounds, (side) =>
    side === 'floor' ? floor() : broker(all.get(side)!, false),
  )
  const summary: LargeSummary = {}
  for (const unit of Object.keys(rounds[0]![0]!)) {
    const valuesOf = (side: Side) => rounds.map((each) => each[sides.indexOf(side)]![unit]!)
    summary[unit] = Object.fromEntries(sides.map((side) => [side, withSpread(valuesOf(side))]))
    const limit = row.limits.find((each) => each.unit === unit)
    if (limit !== undefined)
      summary[unit].limit = judged(
        limit,
        valuesOf(limit.side).map((other, at) => valuesOf('ours')[at]! / other),
      )
    const cells = [...columnsOf(all), 'limit' as const].map((side) => summary[unit]![side] ?? '')
    process.stderr.write(`| ${[row.name, unit, ...cells].join(' | ')} |\n`)
  }
  const shares = warmUps.map(({ jitShare }) => `${Math.round(100 * jitShare)} %`).join(', ')
  process.stderr.write(
    `# after ${Math.round(process.uptime())} s; the JIT's share in each round of the warm-up: ${shares}\n`,
  )
  return summary
}
