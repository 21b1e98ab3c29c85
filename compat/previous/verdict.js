import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'

/** A smaller difference is within the noise of compilers and collectors. */
const LEAST_CPU_SECONDS = 0.5

/**
 * Deliberate differences, each as `{ release, cases: RegExp, kind, note }`. `note` quotes the line under "When you
 * upgrade" in CHANGELOG.md that tells users of it.
 */
const ACCEPTED = []

const upgradeNotes = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8')
  .split(/^#+ /m)
  .filter((section) => section.startsWith('When you upgrade'))
  .join('')
for (const { note } of ACCEPTED) assert(note && upgradeNotes.includes(note), `the upgrade notes lack "${note}"`)

/** Returns the line of the upgrade notes that accepts a loss. */
export const noteFor = (caseName, { release, kind }) =>
  ACCEPTED.find((one) => release.includes(one.release) && one.kind === kind && one.cases.test(caseName))?.note

/** Lists in what a release was better off. */
export function lossesOf(ours, theirs, release) {
  const harms = Object.entries(ours.harms)
    .filter(([kind, { length }]) => length > theirs.harms[kind].length)
    .map(([kind, list]) => ({ release, kind, text: `${list.length} against ${theirs.harms[kind].length}: ${list[0]}` }))
  // A release that has failed may have done less work.
  const times = Object.entries(theirs.harms.errors.length > 0 ? {} : theirs.cpuSeconds)
    .filter(([phase, seconds]) => ours.cpuSeconds[phase] >= seconds + Math.max(seconds, LEAST_CPU_SECONDS))
    .map(([phase, seconds]) => ({
      release,
      kind: `CPU time of ${phase}`,
      text: `${ours.cpuSeconds[phase].toFixed(1)} s against ${seconds.toFixed(1)} s`,
    }))
  return [...harms, ...times]
}
