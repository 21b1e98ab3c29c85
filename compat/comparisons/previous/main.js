// Plays each case on all builds at once, so that they meet the same machine, and prints one line of TAP for it.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { buildCommit } from '../../../bench/commit.ts'
import { PROGRAM, ROOT } from '../../../test/node/broker-process.ts'
import { Container } from '../../../test/soak/small/container.ts'
import { drawCases, KNOWN } from './cases.js'
import { play } from './play.js'
import { judge, noteFor } from './verdict.js'

const LAST_RELEASES = ['56033c7', 'd608946', '246a93f']

const { values, positionals } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    known: { type: 'boolean' },
    only: { type: 'string', multiple: true, default: [] },
    alone: { type: 'boolean' },
    list: { type: 'boolean' },
    build: { type: 'string' },
  },
  allowPositionals: true,
})
const counts = { passed: 0, failed: 0, skipped: 0 }
const note = (text) => console.log(`  # ${text.replaceAll('\n', '\n  # ')}`)

function refuse(message) {
  console.error(message)
  process.exit(2)
}

function skip(what, reason) {
  counts.skipped++
  console.log(`ok - ${what} # SKIP ${reason}`)
}

const git = (...args) => spawnSync('git', args, { cwd: ROOT, encoding: 'utf8' })

function isThere(commit) {
  if (existsSync(commit) || git('cat-file', '-e', `${commit}^{commit}`).status === 0) return true
  if (positionals.length > 0 && git('rev-parse', '--is-shallow-repository').stdout === 'false\n')
    refuse(`${commit} is neither a commit nor a built clone.`)
  skip(`beside ${commit}`, 'needs the git history')
  return false
}

function binaryOf(commit) {
  const { binary, remove } = buildCommit(commit)
  process.on('exit', remove)
  return binary
}

async function playOn(drawn, builds) {
  const outcomes = await Promise.all(builds.map(({ binary }) => play(drawn, binary)))
  outcomes.forEach((outcome, at) => void note(`${builds[at].name}: ${summaryOf(outcome)}`))
  return outcomes
}

const summaryOf = ({ cpuSeconds, harms, outageMs }) =>
  [
    `CPU: ${Object.entries(cpuSeconds)
      .map(([phase, seconds]) => `${phase} ${seconds.toFixed(1)} s`)
      .join(', ')}`,
    ...(outageMs > 0 ? [`${outageMs} ms without service`] : []),
    ...Object.entries(harms).flatMap(([kind, list]) => (list.length > 0 ? `${list.length} ${kind} (${list[0]})` : [])),
  ].join('; ')

if (!/^\d+$/.test(values.seed)) refuse(`--seed ${values.seed}: give a whole number.`)
const cases = drawCases(Number(values.seed))
  .filter(({ name }) => !values.known || KNOWN.includes(name))
  .filter(({ name }) => values.only.every((text) => name.includes(text)))
if (cases.length === 0) refuse('No case of this seed has these words; --list names the cases.')
if (values.list) {
  for (const { name } of cases) console.log(name)
  process.exit(0)
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
const commits = values.alone ? [] : (positionals.length > 0 ? positionals : LAST_RELEASES).filter(isThere)
const releases = commits.map((name) => ({ name, binary: binaryOf(name) }))
const own = { name: values.build ?? 'this build', binary: values.build ? binaryOf(values.build) : PROGRAM }
const hasCgroups = await Container.canBeMade()
for (const drawn of releases.length > 0 || values.alone ? cases : []) {
  if (drawn.memory.mib && !hasCgroups) {
    skip(drawn.name, 'a limit of memory needs root and cgroups')
    continue
  }
  const startMs = Date.now()
  const { losses, accepted, log } = await judge(
    commits,
    (names) => playOn(drawn, [own, ...releases.filter(({ name }) => names.includes(name))]),
    (loss) => noteFor(drawn.name, loss),
  )
  const passes = losses.length === 0
  counts[passes ? 'passed' : 'failed']++
  console.log(`${passes ? 'ok' : 'not ok'} - ${drawn.name} # time=${Date.now() - startMs}ms`)
  const textOf = ({ release, kind, text }) => `${release ? `beside ${release}, ` : ''}${kind}: ${text}`
  for (const loss of losses) note(textOf(loss))
  for (const loss of accepted) note(`accepted ${textOf(loss)} ("${noteFor(drawn.name, loss)}")`)
  if (!passes) note(log.join('\n'))
}
console.log(`# seed ${values.seed}, ${Math.round(process.uptime())} s`)
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`)
process.exit(counts.failed > 0 ? 1 : 0)
