import { ProtocolError } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { unless } from '../../../src/base/disk.ts'
import { LogDirError } from '../../../src/log/dirs/log-dirs.ts'
import { partitionDirName, type TopicPartition } from '../../../src/log/file-names.ts'
import type { Log } from '../../../src/log/log.ts'
import { AcceptedLoss } from '../../../src/log/state/damage/accepted-loss.ts'
import { isDoubtful } from '../../../src/log/state/damage/log-damage.ts'
import { hasGaps } from '../../../src/log/state/purge.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { acceptStorageLoss } from '../../../src/node/storage/accept-storage-loss.ts'
import { DamagedMetadataError } from '../../../src/quorum/damage/metadata-damage.ts'
import { DamagedFileError, LostHistoryError } from '../../../src/quorum/quorum-error.ts'
import { CLUSTER_ID, type SimNode } from '../sim-node.ts'
import { Violation } from '../violation.ts'
import type { World } from '../world.ts'
import type { CommitChecker } from './commit-checker.ts'
import { rebuildQuorum } from './rebuild-quorum.ts'
import { scrubOnce } from './scrub-rounds.ts'
import { DATA_DIR, METADATA_LOG } from './stored-records.ts'
import type { Undecidable } from './undecidable.ts'

const META_FILE = `${DATA_DIR}/meta.properties`
/** The operator gives the voters this long to elect a leader. */
const PATIENCE_MS = 3000

// The operator goes by the class of an error, and by the file, command or error code that it names.
const isAboutIdentity = (error: Error): boolean =>
  error instanceof LogDirError || error.message.includes('meta.properties')
const asksForRecovery = ({ message }: Error): boolean => message.includes('odradek storage recover')
const isAboutDamage = (error: Error): boolean =>
  error instanceof DamagedMetadataError || error instanceof DamagedFileError || error.message.includes('EIO')

function hasGapsFrom(log: Log, from: number): boolean {
  const read = () =>
    hasGaps(
      log.batches(from).map((bytes) => BatchView.at(bytes)),
      from,
    )
  return unless((error) => error instanceof ProtocolError, false, read)
}

/** Does what docs/recovery.md says, from what the nodes report. It knows nothing of the injected damage. */
export class Operator {
  /** True in a run that damages no record. Each step but the start of a killed node then fails the run. */
  isForbidden = false
  readonly #world: World
  readonly #commits: CommitChecker
  #isCommandRunning = false
  readonly #hasScrubbed = scrubOnce()
  readonly #exits = new Map<SimNode, Error>()
  #leaderlessSinceMs: number | undefined
  /** The node from which the quorum was rebuilt, until it is ready. The others stay down meanwhile. */
  #survivor: SimNode | undefined

  constructor(world: World, commits: CommitChecker, undecidable: Undecidable) {
    this.#world = world
    this.#commits = commits
    world.explainsExit = (node, error) => {
      this.#exits.set(node, error)
      if (this.isForbidden) return false
      if (error instanceof LostHistoryError) return undecidable.hasHappened
      return (
        error.name !== 'AssertionFailure' && (isAboutDamage(error) || isAboutIdentity(error) || asksForRecovery(error))
      )
    }
  }

  /** Lists the controllers that do not vote, and the last words of the nodes that have stopped. */
  complaints(): string[] {
    return [
      ...this.#abstaining().map(({ host }) => `${host} does not vote`),
      ...[...this.#exits].map(([{ host }, { message }]) => `${host} said: ${message}`),
    ]
  }

  attend(): void {
    if (this.#isCommandRunning || this.#world.nodes.some((node) => this.#maybeAcceptLoss(node))) return
    if (this.#survivor?.state === 'up') this.#survivor = undefined
    if (this.#isQuorumLost()) {
      this.#note('rebuilds the quorum')
      this.#survivor = rebuildQuorum(this.#world, this.#commits.logOf(METADATA_LOG), (node, error) =>
        this.#mend(node, error),
      )
      this.#leaderlessSinceMs = undefined
      this.#exits.clear()
    }
    for (const node of this.#survivor ? [this.#survivor] : this.#world.nodes) {
      if (node.state === 'up') this.#exits.delete(node)
      if (node.state !== 'down') continue
      this.#mend(node, this.#exits.get(node))
      node.boot()
    }
  }

  /**
   * Damage may take the only copy of records that were uncommitted or obsolete, which a leader cannot know. Its advice
   * is not followed for other records, which always have a copy, so the seed then fails.
   */
  #maybeAcceptLoss(node: SimNode): boolean {
    for (const log of node.components?.logs.all() ?? []) {
      const { obstacle, ranges } = log.damage
      if (
        !obstacle?.includes('accept-loss') ||
        !node.components!.broker!.replicas.partition(log.topic, log.partition)?.isLeader
      )
        continue
      const reference = this.#commits.logOf(partitionDirName(log))
      if (obstacle.includes('deleted keys may return')) {
        // A whole copy that was given up halfway has already brought segments of another log.
        const mixed = log.damage.isHalfCopied ? [{ start: 0, end: log.logEndOffset }] : ranges
        if (this.#maybeAcceptMix(node, log)) reference.accepted.push(...mixed)
        continue
      }
      const lost = reference.records.filter(({ offset }) => log.damage.at(offset) !== undefined)
      if (ranges.length === 0 || lost.some((record) => reference.isNeeded(record))) continue
      if (!this.#hasScrubbed(node)) continue
      reference.accepted.push(...ranges)
      this.#commits.giveUp(node, log)
      this.#acceptLoss(node, log).catch((error) => this.#world.fail(error))
      return true
    }
    return false
  }

  /** Leaves the request that the command leaves for a running node, once no replica is left that could be copied whole. */
  #maybeAcceptMix(node: SimNode, log: Log): boolean {
    const { topic, partition, dir, damage } = log
    const isOfNoHelp = (other: SimNode): boolean => {
      const replica = other.components?.logs.get(topic, partition)
      if (replica === undefined) return false
      // A follower cannot fetch past the damage of its leader, nor past a gap behind it, which demands a new copy.
      const from = replica.logEndOffset
      const isStuck = damage.ranges.some(({ end }) => from < end) || (from < log.purge.to && hasGapsFrom(log, from))
      return other === node || isStuck || !replica.damage.ranges.every(isDoubtful)
    }
    const request = new AcceptedLoss(node.disk, dir)
    if (damage.ranges.length === 0 || request.exists || !this.#world.nodes.every(isOfNoHelp)) return false
    this.#note('accepts a mix of two compacted logs')
    request.write(damage.ranges)
    return true
  }

  async #acceptLoss(node: SimNode, { topic, partition }: TopicPartition): Promise<void> {
    this.#note('accepts the loss of uncommitted or obsolete records')
    this.#isCommandRunning = true
    node.kill('written')
    const config = resolveConfig({ flags: node.flags }).values
    const print = (line: string) => this.#world.trace.note(node.host, line)
    await acceptStorageLoss(node.commandSystem(), { config, topic, partition, execute: true, print })
    this.#isCommandRunning = false
  }

  #abstaining(): SimNode[] {
    return this.#world.nodes.filter(({ id, components }) => {
      const quorum = components?.quorum
      const directoryId = components?.logs.dirs[0]?.id
      const isVoter = quorum?.voters.some(
        (voter) => voter.id === id && [ZERO_UUID, directoryId].includes(voter.directoryId),
      )
      return quorum !== undefined && (quorum.mayHaveForgotten !== undefined || !isVoter)
    })
  }

  #isQuorumLost(): boolean {
    const { nodes, time } = this.#world
    if (nodes.some(({ components }) => components?.controller?.role.isActive)) {
      this.#leaderlessSinceMs = undefined
      return false
    }
    this.#leaderlessSinceMs ??= time.monotonicMs()
    if (time.monotonicMs() - this.#leaderlessSinceMs < PATIENCE_MS) return false
    return 2 * this.#abstaining().length > nodes.length || [...this.#exits.values()].some(asksForRecovery)
  }

  #mend(node: SimNode, error: Error | undefined): void {
    if (error instanceof LostHistoryError) this.moveMetadataAway(node)
    else if (error && isAboutIdentity(error)) this.#restoreIdentity(node)
  }

  /** Keeps the history of the quorum, and not that of this node. */
  moveMetadataAway(node: SimNode): void {
    const { disk, bootCount } = node
    this.#note('moves a metadata log away')
    this.#exits.delete(node)
    this.#world.report({
      node,
      event: 'precaution-set-aside',
      message: 'by the operator',
      fields: { dir: METADATA_LOG },
    })
    disk.mount(`/moved-${bootCount}/${METADATA_LOG}`, disk.unmount(`${DATA_DIR}/${METADATA_LOG}`))
    disk.lose(`${DATA_DIR}/${METADATA_LOG}`)
  }

  /** Looks at the file of a running node. In development, a start would give that node a new identity, without a vote. */
  checkIdentity(node: SimNode): void {
    const lines = node.disk.exists(META_FILE) ? node.disk.peek(META_FILE).toString().split('\n') : []
    if (!this.#identityOf(node).every((line) => lines.includes(line))) this.#restoreIdentity(node)
  }

  #identityOf({ id }: SimNode): string[] {
    const [directoryId] = this.#world.newestImage!.cluster.brokers.get(id)!.logDirs
    return ['version=1', `cluster.id=${CLUSTER_ID}`, `node.id=${id}`, `directory.id=${directoryId}`]
  }

  #restoreIdentity(node: SimNode): void {
    this.#note('writes meta.properties again')
    node.disk.replaceFile(META_FILE, `${this.#identityOf(node).join('\n')}\n`, { sync: true })
  }

  #note(what: string): void {
    if (this.isForbidden) this.#world.fail(new Violation('false alarm', `the operator ${what}`))
    this.#world.trace.note('operator', what)
    this.#world.count(`operator: ${what}`)
  }
}
