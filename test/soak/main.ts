// Runs a soak test: a long test of the real program under load and failures. Usage: `npm run soak -- NAME [OPTIONS]`.
// Each test is described in the file of the same name, such as kill.ts for `npm run soak -- kill`.
//
// - `--count N` sets the number of faults, in the tests that repeat a fault.
// - `--minutes M` sets the duration, in the tests that run for a fixed time.
// - `--layout combined|separate` selects whether brokers and controllers share their processes.
// - `--seed S` repeats an earlier run. Each run prints its seed.
// - `--keep` keeps the data directories even if the test passes.
//
// The test `mixed` runs some nodes on Apache Kafka, and so needs Java and Maven.
// `damage [CASE...]` also has the layout `dynamic`. With `--short` it runs a few cases in one layout.
// With `--apache-kafka` it measures the cases of its table on Apache Kafka.
// `small [CASE...]` runs nodes under enforced memory limits. With `--short` it runs smaller forms of a few cases.
// `upgrade COMMIT` builds that commit, and upgrades a cluster from it.
// `full [COMMIT]` has `--megabytes` and `--segments`, and `slow-syncs` has `--sync-ms`.

import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { busySoak } from './busy.ts'
import { changesSoak } from './changes/changes.ts'
import { clusterSoak } from './cluster.ts'
import { controllerSoak } from './controller.ts'
import { crowdSoak } from './crowd/crowd.ts'
import { damageSoak } from './damage/damage.ts'
import { equalSoak } from './equal.ts'
import { failoverSoak } from './failover.ts'
import { fetchesSoak } from './fetches.ts'
import { fourthSoak } from './fourth.ts'
import { fullSoak } from './full/full.ts'
import { isolatedSoak } from './isolated.ts'
import { killSoak } from './kill.ts'
import { minoritySoak } from './minority.ts'
import { mixedSoak } from './mixed.ts'
import { monthsSoak } from './months.ts'
import { namesSoak } from './names/names.ts'
import { LAYOUTS } from './nodes.ts'
import { oldMetadataSoak } from './old-metadata.ts'
import type { Outcome, SoakRun } from './outcome.ts'
import { powerSoak } from './power/power.ts'
import { proxiesSoak } from './proxies.ts'
import { registrySoak } from './registry.ts'
import { rollingSoak } from './rolling.ts'
import { slowSyncsSoak } from './slow-syncs.ts'
import { smallSoak } from './small/small.ts'
import { stalledSoak } from './stalled.ts'
import { takeoverSoak } from './takeover.ts'
import { threadsSoak } from './threads/threads.ts'
import { tightDiskSoak } from './tight-disk.ts'
import { uncleanSoak } from './unclean.ts'
import { upgradeSoak } from './upgrade.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    count: { type: 'string' },
    minutes: { type: 'string' },
    seed: { type: 'string' },
    layout: { type: 'string' },
    megabytes: { type: 'string', default: '500' },
    segments: { type: 'string', default: '10000' },
    'sync-ms': { type: 'string', default: '200' },
    keep: { type: 'boolean', default: false },
    'apache-kafka': { type: 'boolean', default: false },
    secured: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
  },
})

const [name = '', ...rest] = positionals
const layouts = [...Object.keys(LAYOUTS), ...(name === 'damage' ? ['dynamic'] : [])]
const seed = values.seed === undefined ? randomInt(2 ** 31) : Number(values.seed)
const count = Number(values.count ?? 20)
const [megabytes, segments, syncMs] = [Number(values.megabytes), Number(values.segments), Number(values['sync-ms'])]
const run = (minutes: number): SoakRun => ({
  seed,
  random: new SeededRandom(seed),
  minutes: Number(values.minutes ?? minutes),
  keep: values.keep,
  layouts: values.layout === undefined ? layouts : [values.layout],
})
const soaks: Readonly<Record<string, () => Promise<Outcome>>> = {
  kill: () => killSoak({ count, seed, keep: values.keep }),
  busy: () => busySoak(run(10)),
  changes: () => changesSoak(run(1), rest),
  cluster: () => clusterSoak(run(10)),
  rolling: () => rollingSoak(run(2)),
  controller: () => controllerSoak(run(1), Number(values.count ?? 10)),
  crowd: () => crowdSoak(run(1), rest),
  damage: () => damageSoak(run(1), rest, { isShort: values.short, isApacheKafka: values['apache-kafka'] }),
  equal: () => equalSoak(run(10), rest[0]),
  failover: () => failoverSoak(run(1), count),
  fetches: () => fetchesSoak(run(5)),
  fourth: () => fourthSoak(run(1)),
  full: () => fullSoak(run(1), { megabytes, segments, count: Number(values.count ?? 10) }, rest[0]),
  isolated: () => isolatedSoak(run(1)),
  minority: () => minoritySoak(run(1)),
  mixed: () => mixedSoak(run(1)),
  months: () => monthsSoak(run(1)),
  names: () => namesSoak(run(1), rest),
  'old-metadata': () => oldMetadataSoak(run(1)),
  power: () => powerSoak(run(1), Number(values.count ?? 60), rest),
  proxies: () => proxiesSoak(run(1), count, rest),
  registry: () => registrySoak(run(1), count),
  'slow-syncs': () => slowSyncsSoak(count, syncMs),
  small: () => smallSoak(run(1), rest, values.short),
  stalled: () => stalledSoak(run(1)),
  threads: () => threadsSoak(run(1), Number(values.count ?? 10), rest),
  'tight-disk': () => tightDiskSoak(run(1)),
  takeover: () => takeoverSoak(run(1), rest[0]),
  unclean: () => uncleanSoak(run(1)),
  upgrade: () => upgradeSoak(run(1), rest[0], { isSecured: values.secured, isShort: values.short }),
}
const soak = soaks[name]
const isLayout = values.layout === undefined || layouts.includes(values.layout)
const areCounts = [count, megabytes, segments, syncMs].every((value) => Number.isInteger(value) && value > 0)
if (!soak || !isLayout || !areCounts || !(Number(values.minutes ?? 1) > 0)) {
  const names = Object.keys(soaks).join('|')
  process.stderr.write(
    `usage: npm run soak -- ${names} [--count N | --minutes M] [--layout ${layouts.join('|')}] [--seed S] [--keep]\n`,
  )
  process.exit(2)
}
process.stdout.write(`soak ${name}: seed ${seed}\n`)
const { passed, failed } = await soak()
process.stdout.write(`${passed} passed, ${failed} failed${passed + failed === 0 ? ', all skipped' : ''}\n`)
process.exit(failed === 0 ? 0 : 1)
