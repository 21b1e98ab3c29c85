import type { Logger } from '../base/logger.ts'
import { lacksCleanReplica } from '../controller/partition-change.ts'
import { LEADER_RECOVERY, NO_LEADER, type PartitionImage } from '../metadata/image.ts'
import { countedPartitions } from './counted-partitions.ts'

/**
 * Returns whether the new leader may lack committed records. That is not so if the controller has compared the logs
 * after a crash of all replicas, and names none that may have more (ADR 25). It names them only if ELR is on.
 */
export function mayLoseRecords(old: PartitionImage, now: PartitionImage, hasElr: boolean): boolean {
  const { leader, replicas, leaderRecoveryState, lastKnownElr } = now
  if (leader === NO_LEADER || leader === old.leader || replicas.length === 1) return false
  if (leaderRecoveryState !== LEADER_RECOVERY.RECOVERING || [...old.isr, ...old.elr].includes(leader)) return false
  return !(hasElr && lacksCleanReplica(old) && lastKnownElr.length === 0)
}

/** Gathers the changes of partition leaders, and logs a line for each new leader. */
export class LeaderChanges {
  readonly #changes = new Map<string, { readonly from: number; readonly to: number }>()
  readonly #unclean: { readonly name: string; readonly leader: number; readonly others: readonly number[] }[] = []

  note(name: string, old: PartitionImage, { leader, replicas }: PartitionImage, isUnclean: boolean): void {
    const from = this.#changes.get(name)?.from ?? old.leader
    if (from === leader || isUnclean) this.#changes.delete(name)
    else this.#changes.set(name, { from, to: leader })
    if (!isUnclean) return
    const clean = [...old.isr, ...old.elr]
    const others = clean.length > 0 ? clean : replicas.filter((id) => id !== leader)
    this.#unclean.push({ name, leader, others: others.toSorted((one, other) => one - other) })
  }

  write(logger: Logger): void {
    const elections = Map.groupBy(this.#unclean.splice(0), ({ leader, others }) => `${leader} ${others}`)
    for (const same of elections.values()) {
      const { leader, others } = same[0]!
      logger.warn(
        `unclean election: broker ${leader} is the new leader of ${countedPartitions(same.map(({ name }) => name))}, ` +
          `but was not in the ISR; records that only broker ${others.join(' or ')} has are lost, even if they were acknowledged`,
      )
    }
    for (const [leader, changes] of Map.groupBy([...this.#changes], ([, { to }]) => to)) {
      const partitions = countedPartitions(changes.map(([name]) => name))
      if (leader === NO_LEADER) logger.error(`no leader, and no reads or writes: ${partitions}`)
      else logger.info(`broker ${leader} is the new leader of ${partitions}`)
    }
    this.#changes.clear()
  }
}
