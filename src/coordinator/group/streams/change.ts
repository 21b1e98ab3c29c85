import { type RebalanceReason, rebalanceEvent } from '../group-event.ts'
import { ModernChange } from '../modern/change.ts'
import type { StreamsEpoch, StreamsTypes } from './member.ts'
import { type StreamsPart, streamsRecord } from './records.ts'
import type { StreamsGroup } from './streams-group.ts'
import type { Topology } from './topology.ts'

/** Collects the `__consumer_offsets` records that one operation on a streams group writes. */
export class StreamsChange extends ModernChange<StreamsTypes, StreamsGroup> {
  setTopology(topology: Topology): void {
    this.write({ part: 'topology', value: topology })
  }

  /** Starts the next group epoch, which needs a new target assignment. */
  rebalance(reason: RebalanceReason, changed: Partial<StreamsEpoch> = {}): void {
    this.env.note(rebalanceEvent(this.group.groupId, reason))
    this.env.counters.streamsRebalances++
    const { assignmentEpoch: _epoch, assignmentTimestamp: _timestamp, ...last } = this.header
    const value = { ...last, ...changed, epoch: last.epoch + 1 }
    this.updateHeader(value)
    this.write({ part: 'group', value })
  }

  protected write(part: StreamsPart): void {
    this.records.push(streamsRecord(this.group.groupId, part))
  }
}
