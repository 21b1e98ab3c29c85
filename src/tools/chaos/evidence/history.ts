import type { Clock } from '../../../base/time.ts'
import type { Partition } from '../../../replica/partition.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import type { Match } from '../verdicts/verdict.ts'
import type { Client } from './clients.ts'
import { Failures } from './failures.ts'
import { Fingerprints } from './fingerprints.ts'
import { GroupHistory } from './group-history.ts'
import { Identities } from './identities.ts'
import { PartitionHistory, type Reader } from './partition-history.ts'
import { ResultList } from './results.ts'
import { Sends, type Source } from './sends.ts'

/**
 * To limit its memory, a chaos run stops recording once it tracks this many objects, such as clients and groups. A
 * partition needs more memory, so it counts as several objects.
 */
export const MAX_OBJECTS = 100_000
/**
 * The history bounds its memory by counting the objects that it tracks, such as clients and groups. One partition is
 * counted as this many objects, because tracking its records takes at least 16 KiB.
 */
const PARTITION_WEIGHT = 40

/** Describes how the application's process exited, if it exited by itself and was not stopped by the chaos run. */
export interface Exit {
  readonly code: number | null
  readonly signal: string | null
  readonly command?: string | undefined
  /** The last lines that the application has printed. */
  readonly output?: string | undefined
}

/**
 * The records of one topic for which the application under test has reported a side effect, such as a database write. A
 * record is identified by a hash of its partition and offset, or by a hash of its key.
 */
export interface Effects {
  readonly byPosition: ResultList
  readonly byKey: ResultList
}

/** A step of the application: the arrival of a commit or a batch, or an answered batch or reported effect. */
export type Step = 'commit' | 'send' | 'result'

/** The partition of a batch, or the group of a commit. */
export interface StepPlace {
  readonly partition?: PartitionHistory
  readonly groupId?: string | null
}

/**
 * Stores what clients have sent, received and committed during a chaos run, in bounded memory. The code in
 * `src/tools/chaos/verdicts` analyzes this data.
 */
export class History {
  readonly view: ClusterView
  readonly maxRecords: number
  readonly records: Fingerprints
  /** Undefined if outputs are matched with their inputs by key. */
  readonly identities: Identities | undefined
  readonly sends = new Sends()
  readonly failures = new Failures()
  readonly clients = new Map<string, Client>()
  readonly groups = new Map<string, GroupHistory>()
  readonly partitions: PartitionHistory[] = []
  readonly transactionalIds = new Set<string>()
  readonly effects = new Map<string, Effects>()
  readonly counts = { delivered: 0, redelivered: 0, processed: 0 }
  /** The times at which the application was killed. */
  readonly killsMs: number[] = []
  /**
   * The time of the application's first traffic, which the chaos report uses as time zero. Like all times in this
   * class, it is in milliseconds since the recording began.
   */
  originMs = 0
  healedMs: number | undefined
  stoppingMs: number | undefined
  exit: (Exit & { readonly atMs: number }) | undefined
  /** The last lines that the application had printed when the run lost patience with it. */
  stalledOutput = ''
  /** The time at which the recorded data reached its size limit. Nothing after that time is recorded. */
  fullMs: number | undefined
  /**
   * True if consumers had already fetched records before the recording of client traffic began. It is then unknown
   * which records they had received.
   */
  hasEarlierDeliveries = false
  /** Called for each step, before the application gets the response. */
  onStep: ((step: Step, place?: StepPlace) => void) | undefined
  readonly #clock: Clock
  readonly #beganMs: number
  readonly #byTopicId = new Map<string, PartitionHistory[]>()
  readonly #brokerSources = new Map<string, number>()
  #objects = 0

  constructor(view: ClusterView, clock: Clock, maxRecords: number, match?: Match) {
    this.view = view
    this.maxRecords = maxRecords
    this.records = new Fingerprints(maxRecords)
    this.identities = match && new Identities(view, match)
    this.#clock = clock
    this.#beganMs = clock.monotonicMs()
  }

  /** The milliseconds since the recording began, rounded to a 32-bit float, which is how recorded times are stored. */
  get nowMs(): number {
    return Math.fround(this.#clock.monotonicMs() - this.#beganMs)
  }

  /**
   * Converts a recorded timestamp for display in the chaos report. Recorded timestamps count from the start of the
   * recording. The report counts from the application's first traffic (`originMs`), and shows earlier times as 0.
   */
  shownMs(atMs: number): number {
    return Math.max(Math.round(atMs - this.originMs), 0)
  }

  get isFull(): boolean {
    return this.fullMs !== undefined
  }

  markFull(): void {
    this.fullMs ??= this.nowMs
  }

  /** Adds the records of some batches, as `Fingerprints.add` does. */
  addRecords(bytes: Buffer, { topic, topicHash }: PartitionHistory, onRecord?: (offset: number) => void) {
    const result = this.records.add(bytes, topicHash, onRecord)
    if (result === 'added') this.identities?.add(bytes, topic, this.records.length)
    return result
  }

  /** Returns the readers of all partitions of a topic. */
  readersOf(topic: string): Reader[] {
    return this.partitions.flatMap((partition) => (partition.topic === topic ? [...partition.readers.values()] : []))
  }

  /** Returns the groups for which a client may have read a topic. */
  groupsReading(topic: string, client: Client): string[] {
    const read = this.partitions.filter((one) => one.topic === topic && one.readers.has(client))
    return [...new Set(read.flatMap((partition) => partition.groupIdsOf(client)))]
  }

  /** Counts a newly recorded object, such as a client or a group, towards the limit MAX_OBJECTS. */
  countObject(weight = 1): void {
    this.#objects += weight
    if (this.#objects >= MAX_OBJECTS) this.markFull()
  }

  /**
   * Returns the recorded data of a partition, given its topic's name or id and its index. Returns undefined if there is
   * no such partition.
   */
  find(name: string | undefined, topicId: string | undefined, index: number): PartitionHistory | undefined {
    if (this.view.nodes().length === 0) return undefined
    const { topics } = this.view.image
    const topic = name ? topics.byName.get(name) : topics.byId.get(topicId ?? '')
    return topic?.partitions.has(index) ? this.of({ topic: topic.name, topicId: topic.id, index }) : undefined
  }

  of({ topic, topicId, index }: Pick<Partition, 'topic' | 'topicId' | 'index'>): PartitionHistory {
    if (!this.#byTopicId.has(topicId)) this.#byTopicId.set(topicId, [])
    const ofTopic = this.#byTopicId.get(topicId)!
    if (ofTopic[index] === undefined) {
      ofTopic[index] = new PartitionHistory(topic, topicId, index)
      this.partitions.push(ofTopic[index])
      this.countObject(PARTITION_WEIGHT)
    }
    return ofTopic[index]
  }

  /** Returns true unless the partition's topic is known to have been deleted. */
  exists({ topicId }: PartitionHistory): boolean {
    return this.view.nodes().length === 0 || this.view.image.topics.byId.has(topicId)
  }

  /** Returns the current leader's replica of a partition, or undefined while the partition has no leader. */
  leaderOf({ topic, topicId, index }: PartitionHistory): Partition | undefined {
    if (!this.view.hasBroker) return undefined
    const leader = this.view.findLeader(topic, index)?.partition
    return leader?.topicId === topicId ? leader : undefined
  }

  group(groupId: string): GroupHistory {
    if (!this.groups.has(groupId)) {
      this.groups.set(groupId, new GroupHistory(groupId))
      this.countObject()
    }
    return this.groups.get(groupId)!
  }

  /**
   * Returns the index of `source` in the list of recorded sources. A new source is added to the list first. A source
   * says where a produced batch came from, for example from which connection and producer. `known` caches the indexes
   * for one connection.
   */
  sourceIndex(source: Source, known: Map<string, number> = this.#brokerSources): number {
    const { partition, acks, producerId, isTransactional } = source
    const key = `${partition.topicId} ${partition.index} ${acks} ${producerId} ${isTransactional}`
    if (!known.has(key)) {
      known.set(key, this.sends.sources.push(source) - 1)
      this.countObject()
    }
    return known.get(key)!
  }

  effectsOf(topic: string): Effects {
    if (!this.effects.has(topic)) {
      this.effects.set(topic, { byPosition: new ResultList(), byKey: new ResultList() })
      this.countObject(4 * PARTITION_WEIGHT)
    }
    return this.effects.get(topic)!
  }
}
