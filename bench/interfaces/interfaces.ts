// Times the commands, the waits and the packages beside their peers, at three sizes.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'
import { BINARY } from '../child.ts'
import { buildCommit } from '../commit.ts'
import type { Settings } from '../main.ts'
import { median, round } from '../numbers.ts'
import { ROWS, type Row } from './rows.ts'
import { type Costs, withStage } from './stage.ts'

const INSTALL =
  '(cd compat/features/records && source ../../lib/install.sh) && (cd compat/clients/python && source ../../lib/venv.sh)'
/** Ten times the size may take so many times as long. */
const MAX_GROWTH = 12

interface Measured {
  readonly row: Row
  readonly size: number
  readonly isOfOther: boolean
  readonly ours: Costs
  readonly theirs: Costs | undefined
}

const shown = ({ wall, cpu, both, peakMiB }: Costs): string =>
  `${wall.toFixed(2)} s, ${cpu.toFixed(2)} CPU s, ${both.toFixed(2)} with the broker, ${Math.round(peakMiB)} MiB`

const beside = (ratio: number, limit: number): string =>
  `${round(ratio, 2)} (limit ${limit}${ratio > limit ? ', missed' : ''})`

/** A trial measures only the usual size, and so does the other commit. */
export async function interfaces({ workloads, commit, isTrial, rounds }: Settings): Promise<object> {
  const rows = ROWS.filter(({ name }) => workloads.length === 0 || workloads.some((part) => name.includes(part)))
  if (rows.length === 0)
    throw new Error(`no row has such a name; the rows are:\n${ROWS.map(({ name }) => name).join('\n')}`)
  execFileSync('bash', ['-ec', INSTALL], { cwd: ROOT, stdio: ['ignore', 2, 2] })
  const other = commit === null ? undefined : buildCommit(commit)
  const folder = mkdtempSync(join(tmpdir(), 'odradek-interfaces-'))
  try {
    const results: Record<string, object> = {}
    for (const together of stagesOf(rows)) {
      process.stderr.write(`${together.map(({ name }) => name).join(', ')}\n`)
      const usual = together[0]!.size
      const sizes = isTrial ? [usual] : [Math.ceil(usual / 100), usual, usual * 10]
      const measured: Measured[] = []
      for (const size of sizes)
        for (let turn = 0; turn < rounds; turn++) {
          measured.push(...(await measure(together, size, folder, BINARY, turn % 2 === 1)))
          if (other !== undefined && size === usual)
            measured.push(...(await measure(together, size, folder, other.binary)))
        }
      for (const row of together)
        results[row.name] = resultOf(
          row,
          measured.filter((one) => one.row === row),
        )
    }
    return results
  } finally {
    rmSync(folder, { recursive: true, force: true })
    other?.remove()
  }
}

/** Filling a broker takes longer than most rows, so neighbours that need the same data share theirs. */
function stagesOf(rows: readonly Row[]): Row[][] {
  const stages: Row[][] = []
  for (const row of rows) {
    const last = stages.at(-1)
    if (last !== undefined && last[0]!.prepare === row.prepare && last[0]!.size === row.size) last.push(row)
    else stages.push([row])
  }
  return stages
}

/** Each round has a fresh broker, whose warmth favours the second of a pair. In the first round that is the peer. */
const measure = (
  rows: readonly Row[],
  size: number,
  folder: string,
  binary: string,
  isPeerFirst = false,
): Promise<Measured[]> =>
  withStage(binary, folder, async (stage) => {
    const measured: Measured[] = []
    await rows[0]!.prepare?.(stage, size, folder)
    for (const row of rows) {
      const isOfOther = binary !== BINARY
      const early = isPeerFirst ? await row.peer?.work(stage, size, folder) : undefined
      // An earlier build may lack the command.
      const ours = await row
        .ours(stage, size, folder)
        .catch((error) => (isOfOther ? console.error(error.message) : Promise.reject(error)))
      if (ours === undefined) continue
      const theirs = isOfOther ? undefined : (early ?? (await row.peer?.work(stage, size, folder)))
      measured.push({ row, size, isOfOther, ours, theirs })
    }
    return measured
  })

function medianOf(all: readonly Costs[]): Costs {
  const of = (kind: keyof Costs) => median(all.map((costs) => costs[kind]))
  return { wall: of('wall'), cpu: of('cpu'), both: of('both'), peakMiB: of('peakMiB') }
}

/** A ratio to the peer is the median of the pairs' ratios. */
function resultOf({ size: usual, judgedBy, peer }: Row, measured: readonly Measured[]): object {
  const result: Record<string, string | number | null> = { judgedBy }
  const groups = Map.groupBy(measured, ({ size, isOfOther }) => `${size}.${isOfOther ? 'other' : 'ours'}`)
  const base = medianOf(groups.get(`${usual}.ours`)!.map(({ ours }) => ours))[judgedBy]
  for (const [name, pairs] of groups) {
    const { size, isOfOther } = pairs[0]!
    const costs = medianOf(pairs.map(({ ours }) => ours))
    result[name] = shown(costs)
    if (isOfOther) result.ofOther = round(base / costs[judgedBy], 2)
    else if (peer !== undefined) {
      const ratio = median(pairs.map(({ ours, theirs }) => ours[judgedBy] / theirs![judgedBy]))
      result[`${size}.peer`] = `${shown(medianOf(pairs.map(({ theirs }) => theirs!)))} (${peer.name})`
      result[`${size}.ratio`] = size >= usual ? beside(ratio, peer.limit) : round(ratio, 2)
    }
    if (size > usual) result.growth = beside(costs[judgedBy] / base, MAX_GROWTH)
  }
  return result
}
