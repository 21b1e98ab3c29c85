import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { STATE_RANGES } from '../../../protocol/share/limits.ts'
import type { StateBatch } from '../../../protocol/share/state.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { shareConfig } from '../../../src/coordinator/share/config.ts'
import { OPERATIONS } from '../../../src/coordinator/share/operations.ts'

const KEY = { groupId: 'workers', topicId: 'id', partition: 0 }
const EPOCHS = { stateEpoch: 0, leaderEpoch: 0, startOffset: 0, deliveryCompleteCount: 0 }

const accepted = (firstOffset: number, lastOffset = firstOffset): StateBatch => ({
  firstOffset,
  lastOffset,
  deliveryState: 2,
  deliveryCount: 1,
})

/**
 * Writes a state batch to a share partition that already stores `count` batches, and returns the response. The broker's
 * other share partitions store a total of `ofOthers` batches.
 */
function write(batch: StateBatch, count: number, ofOthers: number) {
  const value = { ...EPOCHS, stateBatches: Array.from({ length: count }, (_, place) => accepted(2 * place + 2)) }
  const shard = {
    get: () => ({ key: KEY, value, newestLeaderEpoch: 0, updates: 0 }),
    env: { config: defaultsOf(shareConfig), hasPartition: () => true, storedBatches: () => count + ofOthers },
  }
  return OPERATIONS.write(shard as never, KEY, { ...EPOCHS, stateBatches: [batch] }).response
}

t.test(
  'the number of stored offset ranges is limited per share partition and per broker, but each share partition may always store a guaranteed minimum',
  async (t) => {
    const { ofPartition, ofBroker, guaranteed } = STATE_RANGES
    const refused = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: /too large.*50000.*250000/ }
    t.match(write(accepted(0), ofPartition, 0), refused)
    t.match(write(accepted(0), guaranteed, ofBroker), refused)
    t.equal(write(accepted(0), guaranteed, 0).errorCode, ErrorCode.NONE)
    t.equal(write(accepted(0), guaranteed - 1, ofBroker).errorCode, ErrorCode.NONE)
    t.equal(write(accepted(3), 2 * guaranteed, ofBroker).errorCode, ErrorCode.NONE, 'a write that joins two batches')
  },
)

t.test(
  'the share coordinator refuses a write that would split its stored offset ranges into too many pieces',
  async (t) => {
    const { ofPartition, ofBroker, guaranteed } = STATE_RANGES
    const available = { ...accepted(0, 2 * ofPartition), deliveryState: 0 }
    t.equal(write(available, ofPartition / 2, 0).errorCode, ErrorCode.UNKNOWN_SERVER_ERROR)
    t.equal(write(available, guaranteed / 2, ofBroker).errorCode, ErrorCode.UNKNOWN_SERVER_ERROR)
    t.equal(write(available, ofPartition / 2 - 1, 0).errorCode, ErrorCode.NONE)
  },
)
