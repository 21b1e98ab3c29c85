// Times the commands, the waits and the packages beside their peers, at three sizes.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'
import { BINARY } from '../child.ts'
import { buildCommit } from '../commit.ts'
import type { Settings } from '../main.ts'
import { round } from '../numbers.ts'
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
export async function interfaces({ workloads, commit, isTrial }: Settings): Promise<object> {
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
      for (const size of sizes) measured.push(...(await measure(together, size, folder, BINARY)))
      if (other !== undefined) measured.push(...(await measure(together, usual, folder, other.binary)))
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

/** The peer comes second, so a warm broker favours it. */
const measure = (rows: readonly Row[], size: number, folder: string, binary: string): Promise<Measured[]> =>
  withStage(binary, folder, async (stage) => {
    const measured: Measured[] = []
    await rows[0]!.prepare?.(stage, size, folder)
    for (const row of rows) {
      const isOfOther = binary !== BINARY
      // An earlier build may lack the command.
      const ours = await row
        .ours(stage, size, folder)
        .catch((error) => (isOfOther ? console.error(error.message) : Promise.reject(error)))
      if (ours === undefined) continue
      const theirs = isOfOther ? undefined : await row.peer?.work(stage, size, folder)
      measured.push({ row, size, isOfOther, ours, theirs })
    }
    return measured
  })

function resultOf({ size: usual, judgedBy, peer }: Row, measured: readonly Measured[]): object {
  const result: Record<string, string | number | null> = { judgedBy }
  const base = measured.find(({ size }) => size === usual)!.ours[judgedBy]
  for (const { size, isOfOther, ours, theirs } of measured) {
    result[`${size}.${isOfOther ? 'other' : 'ours'}`] = shown(ours)
    if (isOfOther) result.ofOther = round(base / ours[judgedBy], 2)
    if (theirs !== undefined) {
      const ratio = ours[judgedBy] / theirs[judgedBy]
      result[`${size}.peer`] = `${shown(theirs)} (${peer!.name})`
      result[`${size}.ratio`] = size >= usual ? beside(ratio, peer!.limit) : round(ratio, 2)
    }
    if (size > usual) result.growth = beside(ours[judgedBy] / base, MAX_GROWTH)
  }
  return result
}
