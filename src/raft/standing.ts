import { isBefore } from './log-match.ts'
import type { QuorumState } from './quorum-state.ts'
import { NO_NODE } from './role.ts'
import type { EpochEnd, Standing } from './types.ts'

/** This file keeps a voter that may have lost records from electing a leader that lacks them (ADR 24). */

export const WHOLE: Standing = { kind: 'whole' }

/** Returns whether a candidate whose log ends at `end` has all committed records that this voter may have lost. */
export function coversLoss({ standing, log, voters }: QuorumState, end: EpochEnd): boolean {
  if (standing.kind === 'whole') return true
  if (standing.kind === 'new') return end.endOffset === 0
  if (standing.kind === 'recovered' || end.endOffset === 0) return false
  // Each of two voters has every committed record. A voter set from an incomplete log may be outdated.
  if (log.voterSet === undefined && voters.length === 2) return true
  return standing.formerEnd !== undefined && !isBefore(end, standing.formerEnd)
}

/** Called when another node turns out to have a log. A new voter may then be a former one on an empty disk. */
export function clusterExists(quorum: QuorumState): void {
  if (quorum.standing.kind === 'new' && quorum.role.name !== 'candidate') quorum.setStanding({ kind: 'forgetful' })
}

/** Draws the conclusions from a known leader, and from a complete copy of its log. */
export function updateStanding(quorum: QuorumState): void {
  const { role, log, standing } = quorum
  if (standing.kind === 'whole') return
  if (role.leaderId !== NO_NODE) clusterExists(quorum)
  if (role.name === 'follower' && role.hasAllCommitted && log.syncedOffset >= role.highWatermark)
    quorum.setStanding(WHOLE)
}
