import {
  isActive,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  type TopicImage,
} from '../../src/metadata/image.ts'

const RECOVERING = 1

/**
 * Describes events that have happened since the previous check. These events do not show in the metadata image, so
 * `PartitionChecker` must be told about them.
 */
export interface Events {
  /** The id of a broker that has registered again after an unclean stop. */
  readonly uncleanRestart?: number
  /**
   * The ISR that a leader has proposed with AlterPartition. The checker ignores the proposed ISR if the controller did
   * not change the partition.
   */
  readonly proposed?: { readonly topicId: string; readonly index: number; readonly isr: readonly number[] }
}

/**
 * Checks the invariants of every partition after each controller operation. The test has no real logs, so the checker
 * assumes the worst case: whenever an ISR is large enough to commit records, new records are committed, and only the
 * ISR members have those records.
 */
export class PartitionChecker {
  readonly #minIsr: number
  readonly #elr: boolean
  #image: MetadataImage
  /** For each partition, the ids of the brokers that have all of its committed records. */
  readonly #complete = new Map<string, Set<number>>()
  /** The leaders seen so far. A key names a partition and a leader epoch, such as `orders-0@3`. */
  readonly #leaders = new Map<string, number>()
  elections = 0
  uncleanElections = 0

  constructor(image: MetadataImage, minIsr: number, elr: boolean) {
    this.#image = image
    this.#minIsr = minIsr
    this.#elr = elr
  }

  /** Checks all partitions. Call this method after each decision that the controller makes. */
  check(image: MetadataImage, events: Events = {}): void {
    const { uncleanRestart, proposed } = events
    // A broker can lose committed records in an unclean restart. The checker models this only with eligible leader
    // replicas (ELR) enabled, because without ELR Kafka assumes that a restart loses nothing.
    if (uncleanRestart !== undefined && this.#elr)
      for (const complete of this.#complete.values()) complete.delete(uncleanRestart)
    for (const topic of image.topics.byId.values()) {
      for (const partition of topic.partitions.values()) {
        const before = this.#image.topics.byId.get(topic.id)?.partitions.get(partition.index)
        const isMeant = proposed?.topicId === topic.id && proposed.index === partition.index && before !== partition
        this.#checkPartition(image, topic, partition, before, isMeant ? proposed.isr : [])
      }
    }
    this.#image = image
  }

  #checkPartition(
    image: MetadataImage,
    topic: TopicImage,
    partition: PartitionImage,
    before: PartitionImage | undefined,
    proposed: readonly number[],
  ): void {
    const key = `${topic.name}-${partition.index}`
    const fail = (what: string): never => {
      throw new Error(`${key}: ${what}\n${JSON.stringify(before)}\n${JSON.stringify(partition)}`)
    }
    this.#checkSets(image, partition, fail)
    this.#checkEpochs(key, partition, before, fail)
    this.#checkContents(key, partition, before, proposed, fail)
  }

  #checkSets(image: MetadataImage, partition: PartitionImage, fail: (what: string) => never): void {
    const { isr, elr, leader, replicas, adding, removing, directories } = partition
    const isSet = (ids: readonly number[]) => new Set(ids).size === ids.length
    const within = (ids: readonly number[]) => ids.every((id) => replicas.includes(id))
    if (![replicas, isr, elr, adding, removing].every(isSet)) fail('a broker is listed twice')
    if (![isr, elr, adding, removing].every(within)) fail('ISR, ELR or reassignment has a broker without a replica')
    if (replicas.length === 0 || directories.length !== replicas.length) fail('not one directory for each replica')
    if (elr.some((id) => isr.includes(id))) fail('ISR and ELR overlap')
    if (leader !== NO_LEADER && !isr.includes(leader)) fail('the leader is not in sync')
    if (leader !== NO_LEADER && !isActive(image, leader)) fail('the leader is not active')
    if (!this.#elr && elr.length > 0) fail('an ELR without the feature')
    const isLastMember = !this.#elr && isr.length === 1 && leader === NO_LEADER
    if (!isLastMember && !isr.every((id) => isActive(image, id))) fail('the ISR has a broker that is not active')
    if (!this.#elr && isr.length === 0) fail('an empty ISR')
    // A reassignment must complete as soon as the ISR contains the added replicas, or all that stay if it gives up any.
    const staying = replicas.filter((id) => !removing.includes(id))
    const mayHaveMore = (id: number) => partition.lastKnownElr.includes(id) || isr.every((one) => adding.includes(one))
    const givesUp = adding.length < removing.length || removing.some(mayHaveMore)
    const awaited = staying.filter((id) => givesUp || adding.includes(id))
    if (adding.length + removing.length > 0 && awaited.length > 0 && awaited.every((id) => isr.includes(id)))
      fail('a finished reassignment was not completed')
  }

  #checkEpochs(
    key: string,
    partition: PartitionImage,
    before: PartitionImage | undefined,
    fail: (what: string) => never,
  ): void {
    const { leader, leaderEpoch, partitionEpoch } = partition
    const known = this.#leaders.get(`${key}@${leaderEpoch}`)
    if (known !== undefined && known !== leader) fail(`two leaders in one epoch, ${known} and ${leader}`)
    this.#leaders.set(`${key}@${leaderEpoch}`, leader)
    if (before === undefined || before === partition) return
    if (leaderEpoch < before.leaderEpoch) fail('the leader epoch decreased')
    if (leaderEpoch === before.leaderEpoch && before.replicas.some((id) => !partition.replicas.includes(id)))
      fail('a replica was removed without a new leader epoch')
    if (partitionEpoch <= before.partitionEpoch) fail('a change without a new partition epoch')
  }

  /**
   * Checks that every member of the ISR and every eligible leader replica (ELR) has all committed records, except after
   * an unclean election.
   */
  #checkContents(
    key: string,
    { leader, isr, elr, replicas, leaderRecoveryState }: PartitionImage,
    before: PartitionImage | undefined,
    proposed: readonly number[],
    fail: (what: string) => never,
  ): void {
    let complete = this.#complete.get(key) ?? new Set(isr)
    for (const id of proposed) complete.add(id)
    if (before !== undefined && leader !== before.leader && leader !== NO_LEADER) {
      this.elections++
      const isOutsider = !before.isr.includes(leader) && !before.elr.includes(leader)
      if (isOutsider && leaderRecoveryState === RECOVERING && isr.length === 1) {
        this.uncleanElections++
        complete = new Set(isr)
      }
    }
    if (!isr.every((id) => complete.has(id))) fail(`the ISR lacks committed records; complete are ${[...complete]}`)
    if (!elr.every((id) => complete.has(id))) fail(`the ELR lacks committed records; complete are ${[...complete]}`)
    if (leader !== NO_LEADER && isr.length >= Math.min(this.#minIsr, replicas.length)) complete = new Set(isr)
    this.#complete.set(key, complete)
  }
}
