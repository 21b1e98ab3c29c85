import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, totalmem, type } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../test/node/broker-process.ts'
import { canUnshare } from '../../test/soak/damage/machine.ts'
import { measureRows } from '../compare/compare.ts'
import { LARGE_ROWS, LARGE_SIZES, measureLarge } from '../compare/large/large.ts'
import type { OnRow } from '../compare/summary.ts'
import { ensureEquipped, measureBackfill } from '../disks/disks.ts'
import type { Settings } from '../main.ts'
import { measureWaits } from '../waits/waits.ts'
import { costOf } from './failures.ts'
import { type Results, writeLargeParts, writePages } from './pages.ts'
import { FAILURES, FIGURES, type Figure } from './subjects.ts'

const SAVED = join(ROOT, 'dist/figures.json')
const SOURCES = ['src', 'protocol']
const SIZES = { rounds: 3, megabytes: 300, seconds: 3 }
const BACKFILL_SECONDS = 60
const SOME_HAVE_FAILED = 'some rows have failed; --resume measures only those'

/** Measures the figures of the manual. Writes the pages only when it has all of them, so that builds never mix. */
export async function figures(settings: Settings): Promise<object> {
  const part = settings.workloads.join(' ')
  if (part !== '' && part !== 'large')
    throw new Error(`figures has no part "${part}"; only large can be measured alone`)
  if (settings.isTrial) throw new Error('figures does not take --trial')
  const build = thisBuild()
  const saved: Results | undefined =
    settings.resumes && existsSync(SAVED) ? JSON.parse(readFileSync(SAVED, 'utf8')) : undefined
  const results: Results = saved?.build === build ? saved : { build, rows: {}, large: {}, failures: {} }
  const save = () => writeFileSync(SAVED, JSON.stringify(results))
  if (part === 'large') {
    const { rounds, seconds, megabytes } = settings
    await measureLargeRows(results, settings, save)
    writeLargeParts(results, `figures large --rounds ${rounds} --seconds ${seconds} --megabytes ${megabytes}`)
  } else {
    await measureAll(results, settings, save)
    writePages(results)
    writeLargeParts(results, 'figures')
  }
  return { build, minutes: Math.round(process.uptime() / 60) }
}

async function measureLargeRows(results: Results, settings: Settings, save: () => void): Promise<void> {
  const missing = () => LARGE_ROWS.filter(({ name }) => !(name in results.large))
  await measureLarge(missing(), settings, (name, summary) => {
    results.large[name] = summary
    save()
  })
  if (missing().length > 0) throw new Error(SOME_HAVE_FAILED)
}

async function measureAll(results: Results, settings: Settings, save: () => void): Promise<void> {
  ensureEquipped()
  if (!canUnshare()) throw new Error('the failures need root on Linux, iptables and strace')
  const onRow: OnRow = (name, summary) => {
    results.rows[name] = summary
    save()
  }
  const missing = (of: Figure['bench']) =>
    FIGURES.filter(({ bench, row }) => bench === of && !(row in results.rows)).map(({ row }) => row)

  await measureRows(missing('compare'), { ...settings, ...SIZES, commit: null }, onRow)
  if (missing('waits').length > 0) await measureWaits(missing('waits'), onRow)
  if (missing('disks').length > 0) onRow('backfill', measureBackfill(BACKFILL_SECONDS))
  for (const name of Object.keys(FAILURES)) {
    results.failures[name] ??= [await costOf(name), await costOf(name, '--apache-kafka')]
    save()
  }
  await measureLargeRows(results, { ...settings, ...LARGE_SIZES }, save)
  if (missing('compare').length > 0) throw new Error(SOME_HAVE_FAILED)
}

/** Names the last commit that has changed the program. */
function thisBuild(): string {
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim()
  const commit = git('log', '-1', '--format=%h', '--abbrev=8', ...SOURCES)
  const changes = git('status', '--porcelain', ...SOURCES) === '' ? '' : ' with changes'
  const machine = `${availableParallelism()} CPUs (${cpus()[0]?.model}), ${Math.round(totalmem() / 2 ** 30)} GiB, ${type()}`
  return `build \`${commit}\`${changes}, Node ${process.versions.node}, ${machine}`
}
