// Holds `trace` against real consumers for many seeds.
//   node test/journal/truth/main.ts --seed 1 --seeds 200 --jobs 6
import { parseArgs } from 'node:util'
import { counts, playSeeds } from './play.ts'

const option = (value: string) => ({ type: 'string', default: value }) as const
const { values } = parseArgs({ options: { seed: option('1'), seeds: option('200'), jobs: option('6') } })
const seeds = Array.from({ length: Number(values.seeds) }, (_, at) => Number(values.seed) + at)
let failed = 0
await playSeeds(seeds, Number(values.jobs), (seed, lines) => {
  if (lines.length > 0) failed++
  console.log([`${lines.length > 0 ? 'not ok' : 'ok'} - seed ${seed}`, ...lines].join('\n# '))
})
console.log(`# ${JSON.stringify(counts)}\n${seeds.length - failed} passed, ${failed} failed`)
process.exit(failed > 0 ? 1 : 0)
