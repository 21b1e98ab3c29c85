import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Voter, VoterSet } from '../../../src/raft/types.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'
import { CommittedLog } from './committed-log.ts'
import { Leaders } from './leaders.ts'

/**
 * Checks the invariants of the metadata quorum. Each epoch has at most one leader. Every committed record is on the
 * disks of a majority of the voters, is never lost, and is the same on all nodes.
 */
export class QuorumChecker implements Checker {
  readonly #world: World
  readonly #leaders = new Leaders()
  readonly #log = new CommittedLog('__cluster_metadata')
  /** The quorum state of each node at its last check. */
  readonly #seen = new Map<SimNode, string>()
  /** The voter set that each node had at its last check. */
  readonly #voters = new Map<SimNode, VoterSet>()
  #leader = ''

  constructor(world: World) {
    this.#world = world
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) {
      const quorum = node.components?.quorum
      if (quorum === undefined) continue
      const { leader, highWatermark } = quorum
      const seen = `${node.bootCount} ${leader.id} ${leader.epoch} ${highWatermark}`
      if (this.#seen.get(node) === seen) continue
      this.#seen.set(node, seen)
      if (leader.id >= 0) this.#leaders.claim('the quorum', leader.epoch, leader.id, node.host)
      if (leader.id === node.id) this.#noteLeader(node, leader.epoch)
      if (leader.id === node.id) this.#countVoters(node, quorum.voters, highWatermark)
      else this.#voters.delete(node)
      this.#log.verify(node.host, quorum.log, highWatermark)
    }
  }

  /**
   * Checks that a majority of the voters have all committed records. A voter whose log cannot be inspected is assumed
   * to have them. The check is skipped right after the voter set has changed, since new voters need not have what the
   * previous voters committed.
   */
  #countVoters(leader: SimNode, voters: VoterSet, highWatermark: number): void {
    const isOld = this.#voters.get(leader) === voters
    this.#voters.set(leader, voters)
    if (!isOld) return
    const holders = voters.filter((voter) => this.#mayHave(voter, highWatermark))
    must(
      2 * holders.length > voters.length,
      'committed without a majority',
      () =>
        `${leader.host} commits up to ${highWatermark}, but of the voters ${voters.map(({ id }) => id)} only ${holders.map(({ id }) => id)} can have it`,
    )
  }

  /**
   * Returns whether a voter may have all metadata records below the offset `end`. A node that is down is assumed to
   * have them, because the checker does not read that node's disk.
   */
  #mayHave({ id, directoryId }: Voter, end: number): boolean {
    const node = this.#world.nodes.find((one) => one.id === id)
    if (node === undefined) return false
    // The voter may have acknowledged records just before it lost its disk, and the leader is right to commit them. So
    // the records on the lost disk still count towards the majority.
    if (directoryId === node.lostDirectoryId) return node.lostMetadataEnd >= end
    if (directoryId === ZERO_UUID && node.lostMetadataEnd >= end) return true
    const isItsDisk = directoryId === ZERO_UUID || directoryId === node.directoryId
    return isItsDisk && (node.components === undefined || node.components.quorum.log.logEndOffset >= end)
  }

  #noteLeader(node: SimNode, epoch: number): void {
    const leader = `leads the quorum in epoch ${epoch}`
    if (this.#leader === node.host + leader) return
    this.#leader = node.host + leader
    this.#world.trace.note(node.host, leader)
  }
}
