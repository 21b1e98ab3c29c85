export interface SimOptions {
  readonly seed: number
  readonly seeds: number
  readonly minutes: number
  readonly jobs: number
  readonly brokers: number | undefined
  readonly transactions: boolean
  readonly cleanup: boolean
  readonly crashPoints: boolean
  readonly trace: boolean
  readonly mutations: boolean
  /** Mutations to run; empty for all. */
  readonly names: readonly string[]
}

const USAGE = `npm run sim -- [mutations [NAME ...]] [--seed N] [--seeds K] [--minutes M] [--jobs J] [--brokers B] [--transactions] [--cleanup] [--crash-points] [--trace]

  --seed N      first seed (default: random)
  --seeds K     number of seeds, from N to N+K-1 (default: 1, with mutations 1000)
  --minutes M   simulated minutes with faults per seed (default: 1)
  --jobs J      parallel processes (default: 2)
  --brokers B   number of nodes, 1 to 7 (default: 3 to 5, chosen by the seed)
  --transactions  transactional producers and read_committed consumers in every seed (default: in half of them)
  --cleanup     topics with retention and compaction in every seed (default: in half of them)
  --crash-points  stop one machine before each change of its disk instead, and recover its logs
  --trace       print the whole trace, not only the end of a failed run
  mutations     insert known bugs (the named ones, or all) and report after how many seeds each is found`

/** @throws Error with the usage text for invalid arguments */
export function parseOptions(args: readonly string[], randomSeed: number): SimOptions {
  const values = new Map<string, number>()
  let mutations = false
  let trace = false
  let transactions = false
  let cleanup = false
  let crashPoints = false
  const names: string[] = []
  const rest = [...args]
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === 'mutations') mutations = true
    else if (word === '--trace') trace = true
    else if (word === '--transactions') transactions = true
    else if (word === '--cleanup') cleanup = true
    else if (word === '--crash-points') crashPoints = true
    else if (/^--(seed|seeds|minutes|jobs|brokers)$/.test(word)) values.set(word.slice(2), number(rest.shift()))
    else if (mutations && !word.startsWith('-')) names.push(word)
    else throw new Error(USAGE)
  }
  return {
    seed: values.get('seed') ?? randomSeed,
    seeds: values.get('seeds') ?? (mutations ? 1000 : 1),
    minutes: values.get('minutes') ?? 1,
    jobs: values.get('jobs') ?? 2,
    brokers: values.get('brokers'),
    transactions,
    cleanup,
    crashPoints,
    trace,
    mutations,
    names,
  }
}

function number(text: string | undefined): number {
  const value = Number(text)
  if (text === undefined || !(value >= 0)) throw new Error(USAGE)
  return value
}
