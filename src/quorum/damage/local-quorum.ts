import { DecodeError } from '../../../protocol/errors.ts'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { fileIn } from '../../base/file-in.ts'
import type { LogEnvironment } from '../../log/shared/environment.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { isBefore } from '../../raft/log-match.ts'
import type { CommittedBatch, EpochEnd, ReplicaKey, VoterSet } from '../../raft/types.ts'
import { metadataLogDir } from '../metadata-log.ts'
import { QuorumError } from '../quorum-error.ts'
import { QuorumStateStore } from '../quorum-state-store.ts'
import { batchEndingAt, isForked } from './forks.ts'
import { damageText, isDamage } from './metadata-damage.ts'
import { ProgressStore } from './progress-store.ts'
import { executeRecovery, planRecovery, type RecoveryOptions, type RecoveryPlan } from './recover.ts'
import { salvage } from './salvage.ts'
import { type Examined, examine, hasMetadata } from './start-repair.ts'

export interface LocalVoter extends ReplicaKey {
  /** The metadata directory (metadata.log.dir), which the caller has locked. */
  readonly dir: string
  readonly hasPartitions: boolean
  /** True for a broker that is no voter. Its copy of the metadata is a witness, and a source for a rebuild. */
  readonly isObserver?: boolean
}

interface Copy extends Examined, LocalVoter {
  readonly progress: ProgressStore
}

export interface LocalRecovery
  extends Partial<Pick<RecoveryOptions, 'epochJump' | 'from' | 'select' | 'complete' | 'mayBeEmpty'>> {
  readonly staticVoters: VoterSet
  readonly freshRecords: () => readonly MetadataRecord[]
}

/** The stopped voters that are at hand, whose metadata logs can be compared and rebuilt together. */
export class LocalQuorum {
  readonly #environment: LogEnvironment
  /** The voters come first. */
  readonly #copies: readonly Copy[]
  readonly #voters: readonly Copy[]

  constructor(environment: LogEnvironment, nodes: readonly LocalVoter[]) {
    this.#environment = environment
    const observers = nodes.filter(({ isObserver }) => isObserver)
    const copyOf = (node: LocalVoter): Copy => {
      const logDir = metadataLogDir(node.dir)
      const progress = new ProgressStore(environment, logDir)
      const hasPartitions = [node, ...observers].some((one) => one.hasPartitions)
      const examined = examine(logDir, { environment, hasPartitions, isController: !node.isObserver }, progress)
      return { ...node, progress, ...examined }
    }
    this.#voters = nodes.filter(({ isObserver }) => !isObserver).map(copyOf)
    this.#copies = [...this.#voters, ...observers.map(copyOf)]
  }

  /** True if the logs name a voter that is not at hand. */
  get hasOtherVoters(): boolean {
    const logged = this.#copies.flatMap(({ survey }) => survey.voters ?? [])
    return logged.some(({ id }) => !this.#copies.some((copy) => copy.id === id))
  }

  /** Returns why the voters cannot elect a leader that has all committed records, or else what any such leader has. */
  judge(): { problem: string } | { problem?: undefined; image: MetadataImage | undefined } {
    const copies = this.#copies
    const moved = copies.find(({ id, directoryId, survey }) =>
      survey.voters?.some((voter) => voter.id === id && voter.directoryId !== directoryId),
    )
    if (moved) return { problem: `the metadata log in ${moved.dir} belongs to another meta.properties` }
    const forked = copies.find(({ survey, progress }) =>
      isForked(this.#environment.disk, survey, progress.found === 'intact' ? progress.current.synced : undefined),
    )
    if (forked) return { problem: `the metadata log in ${forked.dir} and its snapshot are from different runs` }
    const harmed = this.#voters.flatMap(({ loss, progress }) => (loss ? damageText(loss) : (progress.abstention ?? [])))
    if (harmed.length === 0 && !copies.some(({ survey }) => hasMetadata(survey))) return { image: undefined }

    const { electors, needed } = this.#electors()
    if (electors.length < needed) return { problem: harmed[0] ?? 'too few nodes have the metadata log' }
    for (const { dir, progress, survey } of copies) {
      const committed = [progress.current.committed ?? [], survey.snapshot].flat()
      if (committed.some((end) => electors.filter((copy) => this.#holds(copy, end)).length < needed))
        return { problem: `committed metadata that ${dir} knows of is missing` }
    }
    const oldest = electors.sort((one, other) => (isBefore(one.diagnosis.end, other.diagnosis.end) ? 1 : -1))[
      needed - 1
    ]!
    return { image: salvage(this.#environment.disk, [{ ...oldest.survey, runs: oldest.diagnosis.kept }]).image }
  }

  /** Returns the voters that take part in the next election, and how many of them decide it (ADR 24). */
  #electors(): { electors: Copy[]; needed: number } {
    const standingOf = ({ progress }: Copy) => progress.current.standing.kind
    const voting = this.#voters.filter(
      (copy) =>
        !copy.loss && copy.diagnosis.end.endOffset > 0 && standingOf(copy) !== 'forgetful' && this.#knowsVote(copy),
    )
    const recovered = this.#voters.filter((copy) => standingOf(copy) === 'recovered')
    if (recovered.length === 0) return { electors: voting, needed: Math.floor(this.#voters.length / 2) + 1 }
    // A recovered voter leads alone, which is safe only while no other one votes.
    return {
      electors: recovered.length === 1 && voting.length === 1 && voting[0] === recovered[0] ? voting : [],
      needed: 1,
    }
  }

  #knowsVote({ dir, progress }: Copy): boolean {
    if (progress.current.election !== undefined || this.#voters.length === 1) return true
    try {
      new QuorumStateStore(this.#environment.disk, metadataLogDir(dir)).read()
      return true
    } catch (error) {
      if (!(error instanceof DecodeError || isDamage(error))) throw error
      return false
    }
  }

  #holds({ survey: { snapshot }, diagnosis }: Copy, end: EpochEnd & Partial<CommittedBatch>): boolean {
    const { epoch, endOffset, timestamp } = end
    if (endOffset <= snapshot.endOffset) return epoch <= snapshot.epoch
    const run = diagnosis.kept.find((one) => one.startOffset < endOffset && endOffset <= one.endOffset)
    if (run?.epoch !== epoch) return false
    // Two runs from the same copy of a directory use the same epochs and offsets.
    const stored = batchEndingAt(this.#environment.disk, run, endOffset)?.maxTimestamp
    return stored !== undefined && stored === (timestamp ?? stored)
  }

  /** @throws QuorumError if no voter has metadata */
  plan(recovery: LocalRecovery): RecoveryPlan {
    const [first, ...others] = this.#copies
    const from = others.filter(({ survey }) => hasMetadata(survey)).map(({ dir }) => metadataLogDir(dir))
    return planRecovery({ ...this.#optionsOf(first!, recovery), from: [...from, ...(recovery.from ?? [])] })
  }

  /**
   * Gives all voters the snapshot of the plan, and lets the first one lead. Observers then copy it from the leader.
   * Returns where the former files are.
   */
  rebuild(recovery: LocalRecovery, plan: RecoveryPlan): string[] {
    return this.#copies.flatMap((copy, index) =>
      copy.isObserver
        ? this.#setAside(copy)
        : executeRecovery(this.#optionsOf(copy, recovery), plan, index === 0 ? 'recovered' : 'forgetful'),
    )
  }

  #optionsOf({ id, directoryId, dir }: Copy, recovery: LocalRecovery): RecoveryOptions {
    return { ...recovery, environment: this.#environment, dir, local: { id, directoryId }, from: [] }
  }

  /** Sets all metadata files aside, so that the voters found a new cluster. Returns where the files are. */
  clear(): string[] {
    return this.#copies.flatMap((copy) => this.#setAside(copy))
  }

  #setAside({ dir }: Copy): string[] {
    const { disk, setAside } = this.#environment
    const logDir = metadataLogDir(dir)
    const entries = (disk.exists(logDir) ? disk.list(logDir) : []).filter(({ isDirectory }) => !isDirectory)
    const files = entries.map(({ name }) => ({ file: fileIn(logDir, name), name, baseOffset: 0 }))
    if (files.length === 0) return []
    const saved = setAside.keep(logDir, { start: 0, end: 0, reason: 'outdated' }, files)
    if (saved === undefined) throw new QuorumError(`The disk has no room to set aside ${logDir}.`)
    disk.syncDir(logDir)
    return [saved]
  }
}
