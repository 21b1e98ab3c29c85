import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, totalmem, type } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'
import { canUnshare } from '../../test/soak/damage/machine.ts'
import { measureRows } from '../compare/compare.ts'
import type { OnRow } from '../compare/summary.ts'
import { ensureEquipped, measureBackfill } from '../disks/disks.ts'
import type { Settings } from '../main.ts'
import { measureWaits } from '../waits/waits.ts'
import { costOf } from './failures.ts'
import { type Results, writePages } from './pages.ts'
import { FAILURES, FIGURES, type Figure } from './subjects.ts'

const SAVED = join(ROOT, 'dist/figures.json')
const SOURCES = ['src', 'protocol']
const SIZES = { rounds: 3, megabytes: 300, seconds: 3 }
const BACKFILL_SECONDS = 60

/** Measures the figures of the manual. Writes the pages only when it has all of them, so that builds never mix. */
export async function figures(settings: Settings): Promise<object> {
  if (settings.isTrial || settings.commit !== null) throw new Error('figures takes neither --trial nor --against')
  ensureEquipped()
  if (!canUnshare()) throw new Error('the failures need root on Linux, iptables and strace')
  const build = thisBuild()
  const saved: Results | undefined =
    settings.resumes && existsSync(SAVED) ? JSON.parse(readFileSync(SAVED, 'utf8')) : undefined
  const results: Results = saved?.build === build ? saved : { build, rows: {}, failures: {} }
  const save = () => writeFileSync(SAVED, JSON.stringify(results))
  const onRow: OnRow = (name, summary) => {
    results.rows[name] = summary
    save()
  }
  const missing = (of: Figure['bench']) =>
    FIGURES.filter(({ bench, row }) => bench === of && !(row in results.rows)).map(({ row }) => row)

  await measureRows(missing('compare'), { ...settings, ...SIZES }, onRow)
  if (missing('waits').length > 0) await measureWaits(missing('waits'), onRow)
  if (missing('disks').length > 0) onRow('backfill', measureBackfill(BACKFILL_SECONDS))
  for (const name of Object.keys(FAILURES)) {
    results.failures[name] ??= [await costOf(name), await costOf(name, '--apache-kafka')]
    save()
  }
  if (missing('compare').length > 0) throw new Error('some rows have failed; --resume measures only those')
  writePages(results)
  return { build, minutes: Math.round(process.uptime() / 60) }
}

/** Names the last commit that has changed the program. */
function thisBuild(): string {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim()
  const commit = git('log', '-1', '--format=%h', '--abbrev=8', ...SOURCES)
  const changes = git('status', '--porcelain', ...SOURCES) === '' ? '' : ' with changes'
  const machine = `${availableParallelism()} CPUs (${cpus()[0]?.model}), ${Math.round(totalmem() / 2 ** 30)} GiB, ${type()}`
  return `build \`${commit}\`${changes}, Node ${process.versions.node}, ${machine}`
}
