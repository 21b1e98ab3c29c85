import { parseArgs } from 'node:util'
import { background } from './background.ts'
import { chaos } from './chaos.ts'
import { compare } from './compare/compare.ts'
import { LARGE_SIZES } from './compare/large/large.ts'
import { consoleBench } from './console.ts'
import { cost } from './cost/cost.ts'
import { disks } from './disks/disks.ts'
import { dump } from './dump.ts'
import { figures } from './figures/figures.ts'
import { fixture } from './fixture.ts'
import { garbage } from './garbage/garbage.ts'
import { goSubtests } from './go-subtests.ts'
import { growth } from './growth/growth.ts'
import { guard } from './guard.ts'
import { idle } from './idle.ts'
import { interfaces } from './interfaces/interfaces.ts'
import { latency } from './latency.ts'
import { table } from './numbers.ts'
import { registry } from './registry.ts'
import { reset } from './reset.ts'
import { scrub } from './scrub.ts'
import { start } from './start.ts'
import { fetch, produce } from './throughput.ts'
import { tlsCrowd } from './tls-crowd.ts'
import { trace } from './trace.ts'
import { transactions } from './transactions.ts'
import { waits } from './waits/waits.ts'

const USAGE = `npm run bench -- start|produce|fetch|latency|background|scrub|idle|reset|fixture|go-subtests|registry|transactions|tls-crowd|console|trace|chaos|all [options]
       npm run bench -- figures [--resume] [--against COMMIT]
                    measures the figures of docs/performance.md and README.md, and writes both; bench/README.md says what it needs
       npm run bench -- figures large [--against COMMIT] [options]
                    runs compare large, and writes only its tables in both pages
       npm run bench -- start --against COMMIT [options]
                    compares the start, the idle memory, startCluster and a small test, also under Jest, with another commit, in paired rounds
       npm run bench -- console --against COMMIT [options]
                    compares a producer's latency during a search of the console with that on another commit
       npm run bench -- guard COMMIT [WORKLOAD ...] [options]
                    compares this build with another commit; exits with 1 if it is slower
       npm run bench -- garbage [--against COMMIT] [--trial]
                    counts the garbage and the full collections of 40,000 replicated writes; a trial has a fifth
       npm run bench -- growth [CASE ...]
                    measures work at a size N and at 10 N; exits with 1 if it grows too fast
       npm run bench -- dump [--megabytes N] [--rounds N]
                    dumps and loads N MB (default: 2000) and a tenth of that, beside kcat -C into a file (default: 3 rounds);
                    exits with 1 if the time grows too fast, or a dump takes over 200 MB or is slower than kcat
       npm run bench -- cost [CASE ...] [--heap MB]
                    sends expensive input to a broker with a small heap (default: 256);
                    exits with 1 if the broker ends or stalls
       npm run bench -- disks [CASE ...] [--against COMMIT]
                    measures three nodes on volumes that are slower than their writers, beside Apache Kafka; needs root;
                    cases: backfill, java, acks-1, new-replica, controller-kill, synced;
                    beside the same build without pacing: backup, direct-backup, whole-files, quick-1, quick-1000, quick-replica
       npm run bench -- waits [PART OF A NAME ...]
                    measures what a developer waits for, beside Apache Kafka; needs kcat, a JDK, Maven, Go and Python
       npm run bench -- interfaces [PART OF A NAME ...] [--against COMMIT] [--trial] [--rounds N]
                    times commands, waits and the package for Python beside their peers; needs kcat, curl, GNU time and Python
       npm run bench -- compare [PART OF A NAME ...] [options]
                    compares with Apache Kafka and kfake
       npm run bench -- compare PART OF A NAME ... --against COMMIT [options]
                    puts another commit in Apache Kafka's place
       npm run bench -- compare apart [PART OF A NAME ...] [options]
                    compares with Apache Kafka on three brokers that are 20 ms apart (default: 3 rounds of 3 seconds);
                    exits with 1 if a row is below 0.9 of Apache Kafka's, or a request fails
       npm run bench -- compare large [PART OF A NAME ...] [--against COMMIT] [options]
                    compares large batches and compaction with Apache Kafka and with their floor, with and without codec threads, and also with COMMIT
                    (default: 3 rounds of 2 seconds, and 150 MB to compact)

  COMMIT may also be the path of a clone that is built. CASE may also be the name of a file in bench/*/cases.

  --json               print the result as JSON
  --rounds N           number of rounds, whose median is reported (default: 11 for start, 1 for interfaces, else 5)
  --megabytes N        MB per round (default: 1000; guard: 300); background: MB to compact and to read (default: 2000)
  --connections N      produce, fetch: connections of the load generator (default: 1)
  --in-flight N        produce, fetch: requests in flight per connection (default: 4)
  --per-second N       latency, background: requests per second (default: 1000)
  --seconds N          latency, console, idle, compare, disks: seconds per round (default: 5; idle: 60; compare: 3; disks: 60)
  --profile NAME       guard: the profile of both brokers (default: development); COMMIT must know the flag
  --resume             figures: keep what the last run has measured on this build
  --trial              compare: skip the warm-up, to try the rows; interfaces: measure only the usual size
  --bootstrap H:P      measure the broker at this address instead of starting one (not for start)
  --pid N              process id of that broker, to measure its CPU time and memory

transactions and compare need a JDK and Maven, which downloads Apache Kafka. compare also needs kcat, and Go for kfake and the rows "many".
`

export interface Settings {
  rounds: number
  megabytes: number
  connections: number
  inFlight: number
  perSecond: number
  seconds: number
  heapMb: number
  bootstrap: string | null
  pid: number | null
  /** The commit to compare this build with. The benches `guard`, `start`, `console` and `compare` use it. */
  commit: string | null
  /**
   * The names of the workloads to run in the benchmarks `guard`, `compare`, `growth`, `cost` and `waits`. An empty list
   * selects all workloads.
   */
  workloads: readonly string[]
  profile: string | null
  /** These two fields say whether `--resume` and `--trial` were given. */
  resumes: boolean
  isTrial: boolean
}

/** The benchmarks that run without Apache Kafka or any other external program. */
const OWN = { start, produce, fetch, latency, background, reset, registry, growth }
const VERBS = {
  ...OWN,
  figures,
  fixture,
  garbage,
  'go-subtests': goSubtests,
  scrub,
  idle,
  dump,
  disks,
  transactions,
  'tls-crowd': tlsCrowd,
  cost,
  console: consoleBench,
  trace,
  chaos,
  guard,
  compare,
  waits,
  interfaces,
}
const TAKE_NAMES = ['guard', 'compare', 'growth', 'cost', 'waits', 'disks', 'figures', 'interfaces']
const ROUNDS: Readonly<Record<string, number>> = { start: 11, dump: 3, interfaces: 1 }
const SECONDS: Readonly<Record<string, number>> = { compare: 3, idle: 60, disks: 60 }
const MEGABYTES: Readonly<Record<string, number>> = { dump: 2000, background: 2000, guard: 300 }

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    json: { type: 'boolean', default: false },
    rounds: { type: 'string' },
    megabytes: { type: 'string' },
    connections: { type: 'string', default: '1' },
    'in-flight': { type: 'string', default: '4' },
    'per-second': { type: 'string', default: '1000' },
    seconds: { type: 'string' },
    heap: { type: 'string', default: '256' },
    bootstrap: { type: 'string' },
    pid: { type: 'string' },
    against: { type: 'string' },
    profile: { type: 'string' },
    resume: { type: 'boolean', default: false },
    trial: { type: 'boolean', default: false },
  },
})

const [first, ...words] = positionals
const verbs = first === 'all' ? Object.keys(OWN) : TAKE_NAMES.includes(first ?? '') ? [first!] : positionals
if (verbs.length === 0 || verbs.some((verb) => !(verb in VERBS))) {
  process.stderr.write(USAGE)
  process.exit(1)
}
const isApart = first === 'compare' && words[0] === 'apart'
const sizes = (first === 'compare' || first === 'figures') && words[0] === 'large' ? LARGE_SIZES : undefined
for (const verb of verbs as (keyof typeof VERBS)[]) {
  const result = await VERBS[verb]({
    rounds: Number(values.rounds ?? sizes?.rounds ?? ROUNDS[verb] ?? (isApart ? 3 : 5)),
    megabytes: Number(values.megabytes ?? sizes?.megabytes ?? MEGABYTES[verb] ?? 1000),
    connections: Number(values.connections),
    inFlight: Number(values['in-flight']),
    perSecond: Number(values['per-second']),
    seconds: Number(values.seconds ?? sizes?.seconds ?? SECONDS[verb] ?? 5),
    heapMb: Number(values.heap),
    bootstrap: values.bootstrap ?? null,
    pid: values.pid === undefined ? null : Number(values.pid),
    commit: verb === 'guard' ? (words[0] ?? null) : (values.against ?? null),
    workloads: verb === 'guard' ? words.slice(1) : words,
    profile: values.profile ?? null,
    resumes: values.resume,
    isTrial: values.trial,
  })
  const report = { bench: verb, node: process.version, ...result }
  process.stdout.write(values.json ? `${JSON.stringify(report)}\n` : `${table(report)}\n\n`)
}
