import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { clusterCommands } from '../base/advice.ts'
import type { Logger } from '../base/logger.ts'
import { type BrokerImage, isActive, type MetadataImage, NO_LEADER, type PartitionImage } from '../metadata/image.ts'
import { isAcceptable } from './leadership.ts'
import {
  byCompleteness,
  type Choice,
  choose,
  electMostComplete,
  type Leaderless,
  type LogEnd,
} from './most-complete.ts'
import type { DecisionConfig } from './ports.ts'

/** A wait is logged once it has lasted this long. The brokers that have not reported by then are asked. */
const PATIENCE_MS = 1000
/** The maximum number of partitions that are listed in one log message. */
const MAX_NAMED = 10

export interface WaitingPartition {
  readonly topic: string
  readonly partition: number
  readonly absent: readonly number[]
  /** Infinity if an absent replica is known to have all committed records, or if no replica can lead. */
  readonly leftMs: number
}

/** What the controller knows of a partition during one leader epoch without a leader. */
interface Wait extends Leaderless {
  readonly reports: Map<number, { readonly broker: BrokerImage; readonly end: LogEnd }>
  /** Since when a replica has been available, on the monotonic clock. */
  sinceMs?: number | undefined
  choice?: Choice
  logged?: string
}

/**
 * Collects the log ends of partitions without a leader, and elects the most complete replica if none is known to be
 * clean (ADR 25). Nothing here is durable: a new controller gets the reports again, and begins its own wait.
 */
export class UncleanRecovery {
  readonly #config: DecisionConfig
  readonly #logger: Logger
  #waits = new Map<string, Wait>()
  #topics: MetadataImage['topics'] | undefined

  constructor(config: DecisionConfig, logger: Logger) {
    this.#config = config
    this.#logger = logger
  }

  /** Stores what a broker has reported in the given broker epoch. */
  report(image: MetadataImage, { id, epoch }: Pick<BrokerImage, 'id' | 'epoch'>, ends: readonly LogEnd[]): void {
    const broker = image.cluster.brokers.get(id)
    if (broker?.epoch !== epoch) return
    this.#follow(image)
    for (const end of ends)
      this.#waits.get(keyOf(end.topicId, end.partition, end.leaderEpoch))?.reports.set(id, { broker, end })
  }

  /** Returns the replicas whose logs are known, the most complete first. */
  ranking(image: MetadataImage, topicId: string, partition: PartitionImage): number[] {
    const wait = this.#waits.get(keyOf(topicId, partition.index, partition.leaderEpoch))
    return wait === undefined ? [] : byCompleteness(partition, endsOf(image, wait))
  }

  /** Returns the elections that are due, and logs them and the waits. */
  elections(image: MetadataImage, nowMs: number): MetadataRecord[] {
    this.#follow(image)
    const records: MetadataRecord[] = []
    const lines = new Map<string, string[]>()
    for (const wait of this.#waits.values()) {
      const { topic, partition } = wait
      const ends = endsOf(image, wait)
      const choice = choose(image, wait, ends, this.#config)
      const { leader, waitMs } = choice
      const isAvailable = ends.size > 0 || partition.replicas.some((id) => isAcceptable(image, partition, id))
      // The time spent waiting for a clean replica does not count if that replica turns out to be unclean.
      if (!isAvailable || (wait.choice?.awaitsClean && !choice.awaitsClean)) wait.sinceMs = undefined
      wait.choice = choice
      if (!isAvailable) continue
      wait.sinceMs ??= nowMs
      const isDue = leader !== undefined && nowMs - wait.sinceMs >= waitMs
      if (isDue) records.push(electMostComplete(image, wait, { leader, ends }, this.#config))
      const line = isDue ? electionLine(choice) : waitLine(choice)
      if (line === wait.logged || !(isDue || isLate(wait, nowMs))) continue
      wait.logged = line
      addTo(lines, line, `${topic.name}-${partition.index}`)
    }
    this.#log(lines)
    return records
  }

  #log(lines: ReadonlyMap<string, readonly string[]>): void {
    for (const [line, names] of lines) {
      const partitions = names.slice(0, MAX_NAMED).join(', ') + (names.length > MAX_NAMED ? ', ...' : '')
      this.#logger.warn(line, { count: names.length, partitions })
    }
  }

  /** Returns the live brokers that have not reported by themselves, each with the partitions to ask it for. */
  unreported(image: MetadataImage, nowMs: number): Map<BrokerImage, Leaderless[]> {
    this.#follow(image)
    const asked = new Map<BrokerImage, Leaderless[]>()
    for (const wait of this.#waits.values()) {
      if (!isLate(wait, nowMs)) continue
      const ends = endsOf(image, wait)
      for (const id of wait.partition.replicas)
        if (!ends.has(id) && isAcceptable(image, wait.partition, id)) addTo(asked, image.cluster.brokers.get(id)!, wait)
    }
    return asked
  }

  waiting(image: MetadataImage, nowMs: number): WaitingPartition[] {
    this.#follow(image)
    return [...this.#waits.values()].flatMap(({ topic, partition, choice, sinceMs = Infinity }) => {
      if (choice === undefined) return []
      const leftMs = Math.max(0, sinceMs + choice.waitMs - nowMs)
      return { topic: topic.name, partition: partition.index, absent: choice.absent, leftMs }
    })
  }

  #follow({ topics }: MetadataImage): void {
    if (topics === this.#topics) return
    this.#topics = topics
    const before = this.#waits
    this.#waits = new Map()
    for (const topic of topics.byId.values()) {
      for (const partition of topic.partitions.values()) {
        if (partition.leader !== NO_LEADER || partition.replicas.length === 1) continue
        const key = keyOf(topic.id, partition.index, partition.leaderEpoch)
        this.#waits.set(key, { reports: new Map(), ...before.get(key), topic, partition })
      }
    }
  }
}

const keyOf = (topicId: string, index: number, leaderEpoch: number): string => `${topicId}:${index}:${leaderEpoch}`

const isLate = ({ sinceMs = Infinity }: Wait, nowMs: number): boolean => nowMs - sinceMs >= PATIENCE_MS

/** Returns the reports of the live replicas. A broker that has restarted or lost a disk since may have lost records. */
function endsOf(image: MetadataImage, { partition, reports }: Wait): Map<number, LogEnd> {
  const ends = new Map<number, LogEnd>()
  for (const [id, { broker, end }] of reports) {
    const now = image.cluster.brokers.get(id)
    const isSame = now?.epoch === broker.epoch && now.logDirs.length === broker.logDirs.length
    if (isSame && isActive(image, id) && partition.replicas.includes(id)) ends.set(id, end)
  }
  return ends
}

function addTo<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key)
  if (list === undefined) lists.set(key, [value])
  else list.push(value)
}

const brokers = (ids: readonly number[]): string => `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`

function electionLine({ leader, absent, awaitsClean }: Choice): string {
  const elected = `no ${awaitsClean ? 'running ' : ''}replica is known to be clean; elected broker ${leader}`
  const unseen = absent.filter((id) => id !== leader)
  if (unseen.length === 0) return `${elected}, which has the most complete log`
  return `${elected} without seeing the log of ${brokers(unseen)}, which may have more committed records`
}

function waitLine({ absent, waitMs, awaitsClean }: Choice): string {
  if (!awaitsClean)
    return `no replica is known to be clean; waiting up to ${waitMs} ms for the log of ${brokers(absent)}`
  const remedy = `${clusterCommands().electUnclean()} ends the wait, and may lose records`
  const limit = waitMs < Infinity ? ` up to ${waitMs} ms` : ''
  return `waiting${limit} for ${brokers(absent)}: no other replica is known to have all committed records; ${remedy}`
}
