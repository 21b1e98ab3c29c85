import type { Offset } from '../../base/brand.ts'
import type { Named } from '../../base/topic-name.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'
import { commitOffsets, committedOffsets } from '../client/group-offsets.ts'
import { tryListGroups } from '../client/groups.ts'
import { isInternal } from '../client/internal-topics.ts'
import { type ClusterView, type Leader, transactionsOf } from '../local-cluster/cluster-view.ts'
import { connectionTo } from '../local-cluster/local-connection.ts'
import { checkNames, checkOptionNames, DEFAULT_TIMEOUT_MS, WAIT_OPTIONS } from '../local-cluster/waits.ts'
import type { ClearOptions, WaitOptions } from './controls.ts'
import { heldBack } from './waits/message-waits.ts'

const isOfBroker = ({ name }: TopicImage): boolean => isInternal({ name, isInternal: false })

/** `beforeEach(broker.clear)` passes a context: a function in Vitest, and an object with `test` in node:test and tap. */
export const isTestContext = (given: unknown): boolean =>
  typeof given === 'function' || typeof (given as { test?: unknown } | null)?.test === 'function'

/** @throws TypeError, RangeError */
export function topicsToClear(view: ClusterView, options: Named<ClearOptions>): TopicImage[] {
  checkOptionNames(options, ['topics', ...WAIT_OPTIONS])
  checkNames('topics', options.topics, 'orders')
  const topics = options.topics?.map((name) => view.topic(name)) ?? view.topics.filter((topic) => !isOfBroker(topic))
  const own = topics.find(isOfBroker)
  if (own !== undefined) throw new RangeError(`${own.name} belongs to the broker: only a reset empties it`)
  return topics
}

/** Empties topics as DeleteRecords does, by raising their log start offsets, and remembers those offsets. */
export class ClearedOffsets {
  readonly #view: ClusterView
  /** By topic id and partition. */
  readonly #offsets = new Map<string, Offset[]>()

  constructor(view: ClusterView) {
    this.#view = view
  }

  readonly of = ({ topicId, index }: Pick<Partition, 'topicId' | 'index'>): Offset | undefined =>
    this.#offsets.get(topicId)?.[index]

  /** Removes at least all records that were written before the call, or rejects and removes none. */
  async clear(topics: readonly TopicImage[], options: WaitOptions): Promise<void> {
    const view = this.#view
    const ends = new Map<Partition, Offset>()
    let leaders: Leader[] = []
    const obstacle = (): string | undefined => {
      leaders = []
      for (const { name } of topics) {
        for (const index of view.findTopic(name)?.partitions.keys() ?? []) {
          const leader = view.findLeader(name, index)
          if (leader === undefined) return `${name}-${index} has no leader`
          if (!ends.has(leader.partition)) ends.set(leader.partition, leader.partition.log.logEndOffset)
          leaders.push(leader)
        }
      }
      const held = leaders.find(
        ({ partition }) => partition.lastStableOffset < ends.get(partition)! && heldBack(partition),
      )
      return held && (openTransaction(view, held.partition) ?? heldBack(held.partition))
    }
    await view.waits.untilNo(obstacle, 'the topics are not cleared', options)
    for (const id of this.#offsets.keys()) if (!view.image.topics.byId.has(id)) this.#offsets.delete(id)
    const filled = leaders.filter(({ partition }) => partition.log.logStartOffset < partition.lastStableOffset)
    const work = Promise.all([...filled.flatMap((leader) => this.#empty(leader)), this.#moveCommits()])
    await view.waits.for(work, () => 'the new log start offsets are not stored', {}, DEFAULT_TIMEOUT_MS)
  }

  /** Followers would learn of the new start only when their Fetch times out, so those in the ISR are told here. */
  #empty({ partition: leader }: Leader): unknown[] {
    const { topic, topicId, index, isr, highWatermark, lastStableOffset: offset } = leader
    if (!this.#offsets.has(topicId)) this.#offsets.set(topicId, [])
    this.#offsets.get(topicId)![index] = offset
    const saved = this.#view.brokers.map(({ nodeId, replicas }) => {
      const replica = replicas.partition(topic, index)
      if (replica === leader) leader.log.advanceLogStart(offset)
      else if (replica?.state === 'follower' && replica.topicId === topicId && isr.includes(nodeId))
        replica.applyLeaderOffsets(highWatermark, offset)
      else return undefined
      replicas.changed(replica)
      return replica.log.logStartSaved
    })
    return [...saved, leader.log.isTiered && leader.log.tiering.noteStart()]
  }

  /**
   * Moves the commits of groups without members to the new start, so that they show no lag and no lost records. A
   * refusal does no harm: a consumer that starts from the old commit reads on at the same offset.
   */
  async #moveCommits(): Promise<void> {
    for (const coordinator of this.#view.connectedBrokers.map(connectionTo)) {
      const { groups } = await tryListGroups(coordinator)
      const groupIds = groups.flatMap(({ groupId, state }) => (state === 'Empty' ? groupId : []))
      if (groupIds.length === 0) continue
      const commits = (await committedOffsets(coordinator, groupIds)).map(({ groupId, offsets }) => {
        const moved = offsets.flatMap((old) => {
          const offset = this.of({ topicId: this.#view.findTopic(old.topic)?.id ?? '', index: old.partition }) ?? 0
          return old.offset < offset ? { ...old, offset } : []
        })
        return moved.length > 0 && commitOffsets(coordinator, groupId, moved)
      })
      await Promise.all(commits)
    }
  }
}

function openTransaction(view: ClusterView, { topic, index }: Partition): string | undefined {
  const open = view.brokers
    .flatMap((broker) => transactionsOf(broker, ['Ongoing']))
    .find(({ partitions }) => partitions.some((one) => one.topic === topic && one.partition === index))
  return open && `transaction ${open.transactionalId} is open in ${topic}-${index}: commit or abort it`
}
