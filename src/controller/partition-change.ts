import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { DIRECTORY } from '../metadata/directory-id.ts'
import { METADATA_VERSION, recordVersions } from '../metadata/features.ts'
import { LEADER_RECOVERY, NO_LEADER, type PartitionImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { LEADER_UNCHANGED } from '../metadata/topics-delta.ts'

/** The kind of leader election, which determines the replicas that may become leader. */
export type Election =
  /**
   * Keeps the current leader if it is still allowed to lead. Otherwise elects the first replica that is allowed to
   * lead.
   */
  | 'ONLINE'
  /** Elects the preferred (first) replica if it may lead, and otherwise behaves like ONLINE. */
  | 'PREFERRED'
  /** Prefers a clean election, but as a last resort elects any live replica. Committed records may then be lost. */
  | 'UNCLEAN'

export interface ChangeRequest {
  readonly topicId: string
  readonly partition: PartitionImage
  /** The cluster's current level of the metadata.version feature. */
  readonly level: number
  /** True if eligible.leader.replicas.version is 1, in which case the ISR may become empty (KIP-966). */
  readonly elrEnabled: boolean
  /** The topic's min.insync.replicas, capped at its replication factor. */
  readonly minIsr: number
  /** Returns whether the broker is live and the log directory of its replica is online. */
  readonly isAcceptable: (brokerId: number) => boolean
  readonly election?: Election
  /**
   * The replicas to try first in an election, best first. A partition without a clean replica gets a leader only if
   * this is given.
   */
  readonly favored?: readonly number[] | undefined
  /** The replicas that may have committed records which the new leader lacks. */
  readonly mayHaveMore?: readonly number[]
  /** The requested new ISR. By default the current ISR is kept. */
  readonly isr?: readonly number[]
  /** The new replica list, if it changes. During a reassignment, the replicas that are being removed come last. */
  readonly replicas?: readonly number[]
  readonly adding?: readonly number[]
  readonly removing?: readonly number[]
  /** The id of the log directory of each current replica. If this is omitted, the directories do not change. */
  readonly directories?: readonly string[]
  /** Returns the directory for a new replica. Only needed if replicas are added. */
  readonly directoryFor?: (brokerId: number) => string
  /** Replicas that stopped uncleanly: they may lack committed records. */
  readonly uncleanlyStopped?: readonly number[]
  readonly leaderRecoveryState?: number
}

interface Elected {
  readonly leader: number
  readonly unclean: boolean
}

const NOBODY: Elected = { leader: NO_LEADER, unclean: false }

/**
 * Returns the metadata record that gives a partition the requested ISR and replicas, and elects a new leader if one is
 * needed. Returns undefined if nothing would change. Every change to an existing partition goes through this function.
 */
export function changePartition(request: ChangeRequest): MetadataRecord | undefined {
  const { partition, elrEnabled, level } = request
  const target = new TargetState(request)
  const { leader, unclean } = target.elect()
  if (leader !== partition.leader && leader !== NO_LEADER) target.applyLeader(leader, unclean)
  if (!elrEnabled || unclean) target.elr = []
  if (target.isr.length === 0 && !elrEnabled) target.keepLastMember()
  const lastKnown = lastKnownAfter(request, target, leader)
  const change = {
    isr: same(target.isr, partition.isr) ? null : target.isr,
    leader: leader !== partition.leader || beginsEpoch(request, target) ? leader : LEADER_UNCHANGED,
    leaderRecoveryState: target.recovery === partition.leaderRecoveryState ? -1 : target.recovery,
    eligibleLeaderReplicas: same(target.elr, partition.elr) ? null : target.elr,
    lastKnownElr: same(lastKnown, partition.lastKnownElr) ? null : lastKnown,
    addingReplicas: same(target.adding, partition.adding) ? null : target.adding,
    removingReplicas: same(target.removing, partition.removing) ? null : target.removing,
    replicas: same(target.replicas, partition.replicas) ? null : target.replicas,
    directories: target.directories(),
  }
  if (changesNothing(change)) return undefined
  return record('PartitionChangeRecord', recordVersions.partition(level), {
    partitionId: partition.index,
    topicId: request.topicId,
    ...change,
  })
}

/**
 * Returns whether a partition has no leader, and none of its several replicas is known to have all committed records.
 * Without eligible leader replicas the ISR cannot be empty, so the state RECOVERING marks its last member as unclean.
 */
export function lacksCleanReplica({ leader, replicas, isr, elr, leaderRecoveryState }: PartitionImage): boolean {
  if (leader !== NO_LEADER || replicas.length === 1 || elr.length > 0) return false
  return isr.length === 0 || leaderRecoveryState === LEADER_RECOVERY.RECOVERING
}

/**
 * Returns whether the leader epoch must be bumped even without a change of leader. The epoch is bumped when a replica
 * is removed, so that the removed replica can no longer fetch. With old metadata versions, the epoch is also bumped
 * when the ISR shrinks.
 */
function beginsEpoch({ partition, level }: ChangeRequest, { replicas, isr }: TargetState): boolean {
  if (partition.replicas.some((id) => !replicas.includes(id))) return true
  return level < METADATA_VERSION.SHRINK_WITHIN_EPOCH && partition.isr.some((id) => !isr.includes(id))
}

function changesNothing({ leader, leaderRecoveryState, ...lists }: Record<string, unknown>): boolean {
  if (leader !== LEADER_UNCHANGED || leaderRecoveryState !== -1) return false
  return Object.values(lists).every((list) => list === null)
}

class TargetState {
  isr: readonly number[]
  elr: readonly number[]
  recovery: number
  replicas: readonly number[]
  adding: readonly number[]
  removing: readonly number[]
  readonly #request: ChangeRequest

  constructor(request: ChangeRequest) {
    const { partition } = request
    this.#request = request
    this.isr = request.isr ?? partition.isr
    this.replicas = request.replicas ?? partition.replicas
    this.adding = request.adding ?? partition.adding
    this.removing = request.removing ?? partition.removing
    this.#maybeCompleteReassignment()
    this.elr = elrFor(request, this.isr, this.replicas)
    // A leader with a follower in its ISR has recovered. Earlier releases could leave such a partition RECOVERING.
    const recovery = partition.isr.length > 1 ? LEADER_RECOVERY.RECOVERED : partition.leaderRecoveryState
    this.recovery = request.leaderRecoveryState ?? recovery
  }

  /** Completes a running reassignment if the replicas that it waits for are in sync. Returns whether it did. */
  #maybeCompleteReassignment(): boolean {
    if (this.adding.length === 0 && this.removing.length === 0) return false
    const staying = this.replicas.filter((id) => !this.removing.includes(id))
    const inSync = this.isr.filter((id) => !this.removing.includes(id))
    if (inSync.length === 0 || !this.#awaitedAmong(staying).every((id) => inSync.includes(id))) return false
    this.replicas = staying
    this.isr = inSync
    this.adding = []
    this.removing = []
    return true
  }

  /**
   * Returns the replicas that a reassignment waits for: those that it adds (KAFKA-19975). It waits for all that stay if
   * the replication factor falls, which could shrink the ISR, and if a removed replica may have records that the leader
   * lacks, which that replica sets aside only when it returns as a follower (ADR 25).
   */
  #awaitedAmong(staying: readonly number[]): readonly number[] {
    const { partition, elrEnabled, mayHaveMore = [] } = this.#request
    const ahead = partition.leader === NO_LEADER ? mayHaveMore : partition.lastKnownElr
    const dropsRecords = elrEnabled && this.removing.some((id) => ahead.includes(id) && !this.isr.includes(id))
    // Not every unclean election lists such replicas. It may have chosen an added replica that has only half a copy.
    const isUnvouched = this.removing.length > 0 && this.isr.every((id) => this.adding.includes(id))
    if (dropsRecords || isUnvouched || this.adding.length < this.removing.length) return staying
    return staying.filter((id) => this.adding.includes(id))
  }

  /**
   * Returns the id of the log directory of each replica. Returns null if the directories have not changed, or if the
   * metadata version is too old to record them.
   */
  directories(): readonly string[] | null {
    const { partition, level, directories: now = partition.directories, directoryFor } = this.#request
    if (level < METADATA_VERSION.DIRECTORIES) return null
    const target = this.replicas.map(
      (id) => now[partition.replicas.indexOf(id)] ?? directoryFor?.(id) ?? DIRECTORY.UNASSIGNED,
    )
    return same(target, partition.directories) ? null : target
  }

  elect(): Elected {
    const { partition, election = 'ONLINE', isAcceptable, favored = [] } = this.#request
    const { leader } = partition
    const { replicas } = this
    const live = election === 'UNCLEAN' ? [...favored, ...replicas].find(isAcceptable) : undefined
    const lastResort = live === undefined ? NOBODY : { leader: live, unclean: true }
    if (lacksCleanReplica({ ...partition, replicas })) return this.#request.favored ? lastResort : NOBODY
    const order = election === 'PREFERRED' ? [replicas[0]!, leader, ...replicas] : [...favored, leader, ...replicas]
    const valid = order.find((id) => this.#isValid(id))
    if (valid !== undefined) return { leader: valid, unclean: false }
    return this.#mayElectLastKnown() ? { leader: partition.lastKnownElr[0]!, unclean: true } : lastResort
  }

  /**
   * Updates the ISR, the eligible leader replicas (ELR) and the leader recovery state after a new leader has been
   * elected.
   */
  applyLeader(leader: number, unclean: boolean): void {
    if (unclean) {
      this.isr = [leader]
      this.recovery = LEADER_RECOVERY.RECOVERING
    } else if (this.elr.includes(leader)) {
      this.isr = [leader]
      // Only the new leader leaves the list of eligible leader replicas (ELR). The other members of the list still have
      // all committed records, so they stay eligible.
      this.elr = this.elr.filter((id) => id !== leader)
    }
    // An election can complete a reassignment: for example, the target replicas are just [3], and broker 3 has been
    // elected. The other replicas are then removed from the partition, and from its eligible leader replicas (ELR).
    if (this.#maybeCompleteReassignment()) this.elr = this.elr.filter((id) => this.replicas.includes(id))
  }

  /**
   * Keeps the ISR from becoming empty, which is not allowed when eligible leader replicas (ELR) are disabled. There are
   * two cases:
   * - The last ISR member goes offline. It stays in the ISR, and until it returns, only an unclean election can elect a
   *   leader.
   * - A cancelled reassignment takes all ISR members off the partition. The first remaining replica becomes the ISR.
   */
  keepLastMember(): void {
    const kept = this.#request.partition.isr.filter((id) => this.replicas.includes(id))
    this.isr = kept.length > 0 ? kept : this.replicas.slice(0, 1)
    const isUnclean = this.isr.some((id) => this.#request.uncleanlyStopped?.includes(id))
    if (isUnclean && this.replicas.length > 1) this.recovery = LEADER_RECOVERY.RECOVERING
  }

  /** Returns whether a replica may become leader: it must be live and in the ISR, or in the ELR if the ISR is empty. */
  #isValid(id: number): boolean {
    if (id === NO_LEADER || !this.replicas.includes(id) || !this.#request.isAcceptable(id)) return false
    return this.isr.includes(id) || (this.#request.elrEnabled && this.isr.length === 0 && this.elr.includes(id))
  }

  /**
   * Returns whether the only replica of a partition may lead again after an unclean restart. There is no other log to
   * compare it with.
   */
  #mayElectLastKnown(): boolean {
    const { elrEnabled, partition, isAcceptable } = this.#request
    if (!elrEnabled || this.replicas.length > 1 || this.isr.length > 0 || this.elr.length > 0) return false
    const [last, ...others] = partition.lastKnownElr
    return last !== undefined && others.length === 0 && this.replicas.includes(last) && isAcceptable(last)
  }
}

/**
 * Returns the new eligible leader replicas (ELR). While the ISR is below min.insync.replicas, a replica that leaves the
 * ISR joins the ELR. An unclean shutdown disqualifies a replica. Once the ISR is large enough again, the ELR is
 * cleared.
 */
function elrFor(request: ChangeRequest, isr: readonly number[], replicas: readonly number[]): readonly number[] {
  const { partition, elrEnabled, minIsr, uncleanlyStopped = [] } = request
  if (!elrEnabled) return partition.elr
  if (isr.length >= Math.min(minIsr, replicas.length)) return []
  const candidates = [...new Set([...partition.elr, ...partition.isr])].filter((id) => replicas.includes(id))
  return candidates.filter((id) => !isr.includes(id) && !uncleanlyStopped.includes(id))
}

/**
 * Returns the partition's new lastKnownElr list. Without a leader it holds the last leader, as in Apache Kafka. With a
 * leader it holds the replicas that may have had more at the election, until they are in sync: they report what they
 * truncate (ADR 25). The leader precedes them, because Apache Kafka and earlier releases would elect a single entry.
 */
function lastKnownAfter(request: ChangeRequest, { isr, replicas }: TargetState, leader: number): readonly number[] {
  const { partition, elrEnabled, mayHaveMore = [] } = request
  if (!elrEnabled) return []
  const hadLeader = partition.leader !== NO_LEADER
  if (leader === NO_LEADER) return hadLeader ? [partition.leader] : partition.lastKnownElr
  const listed = hadLeader ? partition.lastKnownElr.filter((id) => id !== partition.leader) : mayHaveMore
  const others = listed.filter((id) => replicas.includes(id) && !isr.includes(id))
  return others.length === 0 ? [] : [leader, ...others]
}

const same = <T>(one: readonly T[], other: readonly T[]): boolean =>
  one.length === other.length && one.every((id, i) => id === other[i])
