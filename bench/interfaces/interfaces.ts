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
    for (const row of rows) {
      process.stderr.write(`${row.name}\n`)
      results[row.name] = await measure(row, folder, other?.binary, isTrial)
    }
    return results
  } finally {
    rmSync(folder, { recursive: true, force: true })
    other?.remove()
  }
}

async function measure(row: Row, folder: string, otherBinary: string | undefined, isTrial: boolean): Promise<object> {
  const { size: usual, judgedBy, peer } = row
  const costsOf = (work: Row['ours'], size: number, binary = BINARY) =>
    withStage(binary, folder, async (stage) => {
      await row.prepare?.(stage, size, folder)
      return work(stage, size, folder)
    })
  const result: Record<string, string> = { judgedBy }
  const seconds = new Map<number, number>()
  for (const size of isTrial ? [usual] : [Math.ceil(usual / 100), usual, usual * 10]) {
    const ours = await costsOf(row.ours, size)
    seconds.set(size, ours[judgedBy])
    result[`${size}.ours`] = shown(ours)
    if (peer === undefined) continue
    const theirs = await costsOf(peer.work, size)
    result[`${size}.peer`] = `${shown(theirs)} (${peer.name})`
    const ratio = ours[judgedBy] / theirs[judgedBy]
    result[`${size}.ratio`] = size >= usual ? beside(ratio, peer.limit) : `${round(ratio, 2)}`
  }
  if (!isTrial) result.growth = beside(seconds.get(usual * 10)! / seconds.get(usual)!, MAX_GROWTH)
  if (otherBinary === undefined) return result
  const other = await costsOf(row.ours, usual, otherBinary)
  return { ...result, [`${usual}.other`]: shown(other), ofOther: round(seconds.get(usual)! / other[judgedBy], 2) }
}
