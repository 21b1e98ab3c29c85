import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'

/** A smaller difference is within the noise of compilers and collectors. */
const LEAST_CPU_SECONDS = 0.5
/** An election or a start on a crowded machine varies by this much. */
const LEAST_OUTAGE_MS = 3000
/** Any loss but that of a record counts only if it shows in each of these runs. */
const RUNS = 3
const LOST = 'lost records'
const OUTAGE = 'time without service'
const WITHOUT_HARM = { harms: { errors: [] } }

/**
 * Deliberate differences, each as `{ release, cases: RegExp, kind, note }`. `note` quotes the line under "What you
 * must do" in CHANGELOG.md that tells users of it.
 */
const ACCEPTED = []

const upgradeNotes = readFileSync(new URL('../../../CHANGELOG.md', import.meta.url), 'utf8')
  .split(/^#{1,3} /m)
  .filter((section) => section.startsWith('What you must do'))
  .join('')
for (const { note } of ACCEPTED) assert(note && upgradeNotes.includes(note), `the upgrade notes lack "${note}"`)

/** Returns the line of the upgrade notes that accepts a loss. */
export const noteFor = (caseName, { release, kind }) =>
  ACCEPTED.find((one) => release.includes(one.release) && one.kind === kind && one.cases.test(caseName))?.note

const errorKinds = ({ harms }) => harms.errors.map((text) => text.replace(/\d+/g, 'N'))

/** Lists in what a release was better off. */
function lossesOf(ours, theirs, release) {
  const countOf = (kind) => theirs.harms[kind]?.length ?? 0
  const harms = Object.entries(ours.harms)
    .filter(([kind, { length }]) => length > countOf(kind))
    .map(([kind, list]) => ({ release, kind, text: `${list.length} against ${countOf(kind)}: ${list[0]}` }))
  // Deferred work moves between the phases, so only the sum counts. A release that has failed may have done less work.
  const [seconds, before] = [ours.allCpuSeconds, theirs.allCpuSeconds]
  const isCostlier = theirs.harms.errors.length === 0 && seconds >= before + Math.max(before, LEAST_CPU_SECONDS)
  const times = isCostlier
    ? [{ release, kind: 'CPU time', text: `${seconds.toFixed(1)} s against ${before.toFixed(1)} s` }]
    : []
  const isSlower = theirs.outageMs > 0 && ours.outageMs >= theirs.outageMs + Math.max(theirs.outageMs, LEAST_OUTAGE_MS)
  const outages = isSlower ? [{ release, kind: OUTAGE, text: `${ours.outageMs} ms against ${theirs.outageMs} ms` }] : []
  return [...harms, ...times, ...outages]
}

function lossesOfRun(ours, theirs, releases) {
  if (releases.length === 0) return lossesOf(ours, WITHOUT_HARM, 'an outcome without harm')
  const losses = releases.flatMap((name, at) => lossesOf(ours, theirs[at], name))
  const known = new Set(theirs.flatMap(errorKinds))
  const text = errorKinds(ours).find((kind) => !known.has(kind))
  if (text) losses.push(...releases.map((release) => ({ release, kind: 'a new kind of error', text })))
  // A case that no build finishes would otherwise pass without a comparison.
  if ([ours, ...theirs].every(({ allCpuSeconds }) => allCpuSeconds === undefined))
    losses.push({ release: releases[0], kind: 'no comparison', text: 'no build has finished' })
  return losses
}

/**
 * Returns the losses that count, and those that `isAccepted`. `play` runs the case on this build and on the releases that
 * it gets, and returns their outcomes in that order. Only the releases that were better off take part in a repeat.
 */
export async function judge(all, play, isAccepted = () => false) {
  let [losses, accepted, log] = []
  for (let run = 0; run < RUNS && losses?.length !== 0; run++) {
    const releases = all.filter((name) => losses?.some(({ release }) => release === name) ?? true)
    const [ours, ...theirs] = await play(releases)
    const lost = ours.harms[LOST]
    log = ours.log
    if (lost.length > 0)
      return { losses: [{ kind: LOST, text: `${lost.length}, such as ${lost[0]}` }], accepted: [], log }
    const found = lossesOfRun(ours, theirs, releases)
    const hasLasted = (one) => losses?.some(({ release, kind }) => release === one.release && kind === one.kind) ?? true
    accepted ??= found.filter(isAccepted)
    losses = found.filter((one) => hasLasted(one) && !isAccepted(one))
  }
  return { losses, accepted, log }
}
