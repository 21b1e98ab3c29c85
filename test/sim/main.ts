import { randomInt } from 'node:crypto'
import { runCrashPoints } from './crash-points/crash-points.ts'
import { parseOptions, type SimOptions } from './options.ts'
import { runPool, type SeedReport, type SeedTask } from './pool.ts'
import { simulate } from './simulation.ts'

const REPORT_EVERY = 100
const TRACE_LINES = 200
const MAX_FAILURES = 10

/**
 * Runs the simulation for one random seed in this process. Prints the run's event trace if `trace` is set or if the run
 * fails.
 */
async function replay({ trace, crashPoints, ...options }: SimOptions): Promise<boolean> {
  if (crashPoints) return replayCrashPoints(options.seed)
  const outcome = await simulate({ ...options, keepAll: trace })
  const { seed, violation, simulatedMs, acknowledged, hash } = outcome
  if (trace || violation) print(...outcome.world.trace.tail(trace ? undefined : TRACE_LINES))
  print(
    `seed ${seed}: ${(simulatedMs / 1000).toFixed(1)} simulated seconds, ${acknowledged} records acknowledged, trace ${hash >>> 0}`,
    ...countLines(outcome.counts),
  )
  if (violation) print(`VIOLATION (${violation.kind}): ${violation.message}`)
  return hasReached(options.reaches, [outcome]) && violation === undefined
}

async function replayCrashPoints(seed: number): Promise<boolean> {
  const { violation, crashPoints } = await runCrashPoints(seed)
  print(`seed ${seed}: ${crashPoints} crash points`)
  if (violation) print(`VIOLATION (${violation.kind}): ${violation.message}`)
  return violation === undefined
}

/** Runs the simulation for many random seeds, spread over several processes. */
async function sweep(options: SimOptions): Promise<boolean> {
  const {
    seed,
    seeds,
    minutes,
    brokers,
    transactions,
    cleanup,
    groups,
    diskCrashes,
    diskDamage,
    tiered,
    crashPoints,
    jobs,
  } = options
  const startedMs = performance.now()
  const failures: SeedReport[] = []
  const reaching: SeedReport[] = []
  let done = 0
  let simulatedMs = 0
  let stopped = 0
  const counts: Record<string, number> = {}
  function* tasks(): Generator<SeedTask> {
    for (const other of options.also) yield { ...options, seed: other }
    for (let i = 0; i < seeds; i++) yield { ...options, seed: seed + i }
  }
  const summary = () => {
    const seconds = (performance.now() - startedMs) / 1000
    const rate = (done / seconds).toFixed(1)
    const amount = crashPoints ? `${stopped} crash points` : `${Math.round(simulatedMs / 3_600_000)} simulated hours`
    return `${done} seeds, ${failures.length} violations, ${amount} in ${Math.round(seconds)} s (${rate} seeds/s)`
  }
  print([`seeds ${seed} to ${seed + seeds - 1}`, ...options.also].join(', '))
  await runPool({
    jobs,
    tasks: tasks(),
    report: (report) => {
      done++
      simulatedMs += report.simulatedMs
      stopped += report.crashPoints
      for (const [event, count] of Object.entries(report.counts)) counts[event] = (counts[event] ?? 0) + count
      if (options.reaches.length > 0) reaching.push(report)
      if (report.violation) {
        failures.push(report)
        print(`seed ${report.seed}: VIOLATION (${report.violation.kind}): ${report.violation.message.split('\n')[0]}`)
      }
      if (done % REPORT_EVERY === 0) print(summary(), ...countLines(counts))
      return failures.length >= MAX_FAILURES
    },
  })
  print(summary(), ...countLines(counts))
  if (failures.length > 0) {
    const switches = Object.entries({
      transactions,
      cleanup,
      groups,
      'disk-crashes': diskCrashes,
      'disk-damage': diskDamage,
      tiered,
      'crash-points': crashPoints,
    })
    const kind = switches.map(([name, isOn]) => (isOn ? ` --${name}` : '')).join('')
    const shown = `--minutes ${minutes}${brokers === undefined ? '' : ` --brokers ${brokers}`}${kind}`
    print(`step by step: npm run sim -- --seed ${failures[0]!.seed} ${shown} --trace`)
  }
  return hasReached(options.reaches, reaching) && failures.length === 0
}

function hasReached(events: readonly string[], runs: readonly Pick<SeedReport, 'seed' | 'counts'>[]): boolean {
  let hasAll = true
  for (const event of events) {
    const seeds = runs.filter(({ counts }) => counts[event]).map(({ seed }) => seed)
    if (seeds.length > 0) print(`reached by ${seeds.join(', ')}: ${event}`)
    else print(`NOT REACHED: no seed has counted "${event}"; add some that do to --also`)
    hasAll &&= seeds.length > 0
  }
  return hasAll
}

const countLines = (counts: Readonly<Record<string, number>>): string[] =>
  Object.keys(counts)
    .sort()
    .map((event) => `  ${event}: ${counts[event]}`)

function print(...lines: string[]): void {
  process.stdout.write(`${lines.join('\n')}\n`)
}

try {
  const options = parseOptions(process.argv.slice(2), randomInt(1, 2 ** 31))
  const passed = options.seeds + options.also.length === 1 ? await replay(options) : await sweep(options)
  process.exitCode = passed ? 0 : 1
} catch (error) {
  print((error as Error).stack ?? String(error))
  process.exitCode = 1
}
