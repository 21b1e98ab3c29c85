// Prints the time of a start from the executable with a filled cache, divided by the time of a start from the package.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROUNDS = 15
const { EXECUTABLE, PROJECT } = process.env
const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
process.chdir(ROOT)
const { hostTarget, nodeFor } = await import('../../../scripts/executable/targets.js')
const SCRIPT = join(ROOT, 'bin/odradek.js')

async function msUntilReady([command, ...args]) {
  const from = performance.now()
  const env = { XDG_CACHE_HOME: join(PROJECT, 'cache') }
  const child = spawn(command, [...args, '--owned', '--port=0'], { env, stdio: ['pipe', 'pipe', 'ignore'] })
  await once(child.stdout, 'data')
  const ms = performance.now() - from
  child.stdin.end()
  await once(child, 'close')
  return ms
}

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1]

const commands = [[EXECUTABLE], [nodeFor(hostTarget).program, SCRIPT], [process.execPath, SCRIPT]]
const rounds = []
// The first round fills the caches, and is not counted.
for (let round = 0; round <= ROUNDS; round++) {
  const times = []
  for (const command of commands) times.push(await msUntilReady(command))
  if (round > 0) rounds.push(times)
}
const ratio = (at) => median(rounds.map((times) => times[0] / times[at])).toFixed(2)
const ms = median(rounds.map(([own]) => own)).toFixed(0)
console.log(
  `# a second start takes ${ms} ms: ${ratio(1)} times the package on the same Node, ${ratio(2)} on ${process.version}`,
)
