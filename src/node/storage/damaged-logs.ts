// What `odradek storage accept-loss` knows of a log, and how it learns that from the files of a running node.
import { join } from 'node:path'
import type { Offsets } from '../../../protocol/offsets.ts'
import type { System } from '../../base/ports.ts'
import { pause } from '../../base/time.ts'
import { storedIdentity } from '../../log/dirs/log-dir.ts'
import { parseDirName, SIDE_FILES, type TopicPartition } from '../../log/file-names.ts'
import { peekSideFile } from '../../log/files/side-file.ts'
import { AcceptedLoss } from '../../log/state/damage/accepted-loss.ts'
import { isAmong } from '../../log/state/damage/log-damage.ts'
import { ConfigError } from '../config/config.ts'

export type Print = (line: string) => void

export interface DamagedLog {
  readonly dir: string
  readonly isRunning: boolean
  /** A range is known if the node has found it, and so has tried to repair it. */
  readonly ranges: readonly (Offsets & { readonly file: string; readonly isKnown: boolean })[]
  /** The other replicas that may still have the known ranges. Undefined if the node has asked none. */
  readonly unanswered: readonly number[] | undefined
  /** True if those replicas have answered, but their records could bring deleted keys back. */
  readonly wouldMix: boolean
  settleEnd?(options: { execute: boolean; print: Print }): boolean
  giveUp(ranges: readonly Offsets[]): Promise<void>
}

/** Interprets the file that `LogDamage.noteUnanswered` writes. */
export const answersIn = (listed: readonly number[] | undefined, nodeId: number | null | undefined) => ({
  unanswered: listed?.filter((id) => id !== nodeId),
  wouldMix: listed !== undefined && listed.length > 1 && listed.at(-1) === nodeId,
})

const LOOK_EVERY_MS = 25
/** The node looks for the request every 5 seconds, and then writes the damaged segments anew. */
const TIMEOUT_MS = 120_000
/** A follower may get the empty batches from its leader first, and then never takes the request. */
const LAST_STEPS_MS = 2000

export function logsOfRunningNode(
  system: Pick<System, 'disk' | 'timers'>,
  logDir: string,
  isWanted: (log: TopicPartition) => boolean,
): DamagedLog[] {
  const { disk, timers } = system
  const nodeId = storedIdentity(disk, logDir)?.nodeId
  return disk.list(logDir).flatMap(({ name }) => {
    const parsed = parseDirName(name)
    if (parsed?.kind !== 'log' || !isWanted(parsed)) return []
    const dir = join(logDir, name)
    const damage = () =>
      (peekSideFile(disk, dir, SIDE_FILES.damage)?.gaps ?? [])
        .filter(({ end }) => end > 0)
        .map((range) => ({ ...range, file: dir, isKnown: true }))
    const giveUp = async (ranges: readonly Offsets[]): Promise<void> => {
      const request = new AcceptedLoss(disk, dir)
      request.write(ranges)
      const isDamaged = () => damage().some((range) => isAmong(range, ranges))
      for (let leftMs = TIMEOUT_MS; request.exists && leftMs > 0; leftMs -= LOOK_EVERY_MS) {
        await pause(timers, LOOK_EVERY_MS)
        if (!isDamaged()) leftMs = Math.min(leftMs, LAST_STEPS_MS)
      }
      request.remove()
      if (isDamaged())
        throw new ConfigError(
          `The node has not given up the records of ${name}. See its log, or stop it and repeat the command.`,
        )
    }
    const answers = answersIn(peekSideFile(disk, dir, SIDE_FILES.unanswered), nodeId)
    return { dir, isRunning: true, ranges: damage(), ...answers, giveUp }
  })
}
