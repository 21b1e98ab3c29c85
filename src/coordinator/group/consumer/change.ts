import { type RebalanceReason, rebalanceEvent } from '../group-event.ts'
import { ModernChange, Overlay } from '../modern/change.ts'
import { Tally } from '../modern/tally.ts'
import { listHas } from '../modern/topic-lists.ts'
import type { GroupRecord } from '../records.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import type { ConsumerTypes, Member } from './member.ts'
import { KEYS_OF, type TallyName } from './member-index.ts'
import { type ConsumerPart, consumerRecord, groupTombstones, type ResolvedRegex } from './records.ts'

/** Collects the `__consumer_offsets` records that one operation on a consumer group writes. */
export class GroupChange extends ModernChange<ConsumerTypes, ConsumerGroup> {
  readonly regexes = new Overlay(this.group.regexes)

  setRegex(regex: string, value: ResolvedRegex | null): void {
    this.regexes.changes.set(regex, value)
    this.write({ part: 'regex', regex, value })
  }

  /**
   * Removes the given regular expressions from the group's stored state, if no member subscribes to them any longer.
   */
  dropUnusedRegexes(regexes: Iterable<string>): void {
    const used = this.tally('regexes')
    for (const regex of new Set(regexes)) if (regex !== '' && !used.has(regex)) this.setRegex(regex, null)
  }

  /**
   * Returns the hash of the metadata of the subscribed topics. The group rebalances when this hash changes (KIP-1101).
   */
  hash(): bigint {
    const { group } = this
    const { topicLists } = group.index
    const lists = this.changedTopicLists(topicLists, ({ topicNames }) => topicNames)
    if (!lists && this.regexes.changes.size === 0) return group.currentHash()
    return group.hashOf(lists ?? topicLists.all(), this.regexes.toMap().values())
  }

  setEpoch(epoch: number): void {
    const value = { epoch, metadataHash: this.hash() }
    this.updateHeader(value)
    this.write({ part: 'group', value })
  }

  /** Starts the next group epoch, which needs a new target assignment. */
  rebalance(reason: RebalanceReason): void {
    this.env.note(rebalanceEvent(this.group.groupId, reason))
    this.env.counters.consumerRebalances++
    this.setEpoch(this.header.epoch + 1)
    if (this.header.hasPartitionsRecord) this.write({ part: 'partitions', value: null })
  }

  /** Returns the records that delete the whole group. */
  tombstones(): GroupRecord[] {
    return groupTombstones(this.group.groupId, [...this.members.toMap().keys()], this.regexes.toMap().keys())
  }

  /**
   * Counts the group's members by one of their properties, as if this change were already applied. For example,
   * `tally('assignors')` says how many members request each assignor.
   */
  tally(name: TallyName): ReadonlyMap<string, number> {
    if (this.members.changes.size === 0) return this.group.index[name]
    const tally = new Tally(this.group.index[name])
    for (const [memberId, member] of this.members.changes) {
      const old = this.group.members.get(memberId)
      if (old) tally.count(KEYS_OF[name](old.metadata), -1)
      if (member) tally.count(KEYS_OF[name](member.metadata), 1)
    }
    return tally
  }

  /**
   * Returns whether a member subscribes to a topic, by name or by regular expression. The coordinator resolves regular
   * expressions in the background. An expression that is not resolved yet matches no topic.
   */
  subscribes({ metadata }: Member, topicId: string): boolean {
    const name = this.env.topics.topicNameOf(topicId)
    if (name === undefined) return false
    return listHas(metadata.topicNames, name) || this.regexes.get(metadata.topicRegex)?.topics.has(name) === true
  }

  protected write(part: ConsumerPart): void {
    this.records.push(consumerRecord(this.group.groupId, part))
  }
}
