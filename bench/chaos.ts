import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Judgement } from '../src/tools/chaos/verdicts/verdict.ts'
import { BINARY } from './child.ts'

const RECORDS = 1_000_000
const LIMIT_MEGABYTES = 256
const APPLICATION = fileURLToPath(new URL('chaos-application.ts', import.meta.url))
/** A process that imports this module prints its peak resident memory, in KiB, on exit. */
const REPORT_PEAK = `data:text/javascript,process.on('exit',()=>console.error('peak',process.resourceUsage().maxRSS))`

/**
 * Measures the peak memory of the command `odradek chaos` while an application writes and reads a million records. Sets
 * the exit code to 1 if the peak is above the limit. The measured process holds three nodes and the recorded history of
 * the clients' operations.
 */
export async function chaos(): Promise<object> {
  const flags = ['--json', '--seed', '1', '--for', '10m', '--topic', 'orders:3']
  const command = [
    '--import',
    REPORT_PEAK,
    BINARY,
    'chaos',
    ...flags,
    '--',
    process.execPath,
    APPLICATION,
    `${RECORDS}`,
  ]
  const { stdout, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8', maxBuffer: 2 ** 28 })
  const peakKibibytes = /^peak (\d+)$/m.exec(stderr)?.[1]
  if (peakKibibytes === undefined || !stdout.startsWith('{')) throw new Error(`odradek chaos failed:\n${stderr}`)
  const { counts, failures, verdicts } = JSON.parse(stdout) as Judgement
  const peakMegabytes = Math.round((Number(peakKibibytes) * 1024) / 1e6)
  if (peakMegabytes > LIMIT_MEGABYTES || counts.stored < RECORDS) process.exitCode = 1
  return { ...counts, failures: failures.length, verdicts: verdicts.length, peakMegabytes }
}
