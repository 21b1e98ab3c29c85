import { KNOWN } from './known-seeds.ts'

export interface SimOptions {
  readonly seed: number
  readonly seeds: number
  /** Further seeds, outside the range. */
  readonly also: readonly number[]
  /** Events that some seed must count, so that pinned seeds cannot drift from their case unnoticed. */
  readonly reaches: readonly string[]
  readonly minutes: number
  readonly jobs: number
  readonly brokers: number | undefined
  readonly transactions: boolean
  readonly cleanup: boolean
  readonly groups: boolean
  readonly diskCrashes: boolean
  readonly diskDamage: boolean
  readonly tiered: boolean
  readonly crashPoints: boolean
  readonly trace: boolean
}

/** Default length, in simulated minutes, of a run that tests consumer, streams and share groups (--groups). */
const GROUP_MINUTES = 0.33
const DISK_CRASH_MINUTES = 0.25
const DISK_DAMAGE_MINUTES = 0.1
const TIERED_MINUTES = 0.07

const USAGE = `npm run sim -- [--seed N] [--seeds K] [--also A,B] [--known] [--reaches EVENT] [--minutes M] [--jobs J] [--brokers B] [--transactions] [--cleanup] [--groups] [--disk-crashes] [--disk-damage] [--tiered] [--crash-points] [--trace]

  --seed N      first seed (default: random)
  --seeds K     number of seeds, from N to N+K-1 (default: 1)
  --also A,B    these seeds too
  --known       the seeds and events of test/sim/known-seeds.ts, for a plain run, --disk-damage or --disk-crashes
  --reaches EVENT  fail unless a seed counts this event, as the end of a run names it; may be repeated
  --minutes M   simulated minutes with faults per seed (default: 1, with --groups ${GROUP_MINUTES}, with --disk-crashes ${DISK_CRASH_MINUTES},
                with --disk-damage ${DISK_DAMAGE_MINUTES}, with --tiered ${TIERED_MINUTES})
  --jobs J      parallel processes (default: 2)
  --brokers B   number of nodes, 1 to 7 (default: 3 to 5, chosen by the seed)
  --transactions  transactional producers and read_committed consumers in every seed (default: in half of them)
  --cleanup     topics with retention and compaction in every seed (default: in half of them)
  --groups      a classic, a consumer, a share and a streams group on three nodes, with few other clients
                (default: the last three in a third of the seeds, beside all other clients)
  --disk-crashes  kills and power failures before single disk operations, on three nodes with transactions and
                compaction whose replicas often copy a log anew (default: one of many faults)
  --disk-damage   flipped bits, zeros, read errors, and cut, lost or outdated files and disks, on three nodes;
                one copy of each committed record stays intact
  --tiered      a tiered topic on three nodes, with faults of the store, changes of leader and new replicas
  --crash-points  stop one machine before each change of its disk instead, and recover its logs
  --trace       print the whole trace, not only the end of a failed run`

/** Parses the simulator's command line. Throws an error with the usage text if the arguments are invalid. */
export function parseOptions(args: readonly string[], randomSeed: number): SimOptions {
  const values = new Map<string, number>()
  const switches = new Set<string>()
  const also: number[] = []
  const reaches: string[] = []
  const rest = [...args]
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (/^--(known|trace|transactions|cleanup|groups|disk-crashes|disk-damage|tiered|crash-points)$/.test(word))
      switches.add(word)
    else if (/^--(seed|seeds|minutes|jobs|brokers)$/.test(word)) values.set(word.slice(2), number(rest.shift()))
    else if (word === '--also') also.push(...String(rest.shift()).split(',').map(number))
    else if (word === '--reaches' && rest.length > 0) reaches.push(rest.shift()!)
    else throw new Error(USAGE)
  }
  const groups = switches.has('--groups')
  const diskCrashes = switches.has('--disk-crashes')
  const diskDamage = switches.has('--disk-damage')
  const tiered = switches.has('--tiered')
  const diskMinutes = diskDamage ? DISK_DAMAGE_MINUTES : diskCrashes ? DISK_CRASH_MINUTES : undefined
  if (switches.has('--known')) {
    const known = diskDamage ? KNOWN.diskDamage : diskCrashes ? KNOWN.diskCrashes : KNOWN.plain
    also.push(...Object.values(known.seeds).flat())
    reaches.push(...known.reaches)
    if (!values.has('seed')) values.set('seed', also.shift()!)
  }
  return {
    seed: values.get('seed') ?? randomSeed,
    seeds: values.get('seeds') ?? 1,
    also,
    reaches,
    minutes: values.get('minutes') ?? (groups ? GROUP_MINUTES : (diskMinutes ?? (tiered ? TIERED_MINUTES : 1))),
    jobs: values.get('jobs') ?? 2,
    brokers: values.get('brokers'),
    transactions: switches.has('--transactions'),
    cleanup: switches.has('--cleanup'),
    groups,
    diskCrashes,
    diskDamage,
    tiered,
    crashPoints: switches.has('--crash-points'),
    trace: switches.has('--trace'),
  }
}

function number(text: string | undefined): number {
  const value = Number(text)
  if (text === undefined || !(value >= 0)) throw new Error(USAGE)
  return value
}
