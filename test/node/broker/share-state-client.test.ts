import t from 'tap'
import type { WriteShareGroupStateRequest } from '../../../protocol/api/85-write-share-group-state.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { SHARE_STATE_TOPIC } from '../../../src/api/internal-topics.ts'
import { Retries } from '../../../src/node/broker/share/retries.ts'
import { ShareStateClient, type ShareStateClientOptions } from '../../../src/node/broker/share/state-client.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

const ACKNOWLEDGED = 2
const key = { groupId: 'g', topicId: 'b3JkZXJzb3JkZXJzb3JkZQ', partition: 0 }

/**
 * Returns broker 1's client for share group state. The share coordinator is on broker 2, and answers each request after
 * 40 ms.
 */
function setUp() {
  const time = new ManualTime()
  const sent: WriteShareGroupStateRequest['topics'][number]['partitions'] = []
  const sendAlone = (_brokerId: number, _key: number, { topics }: WriteShareGroupStateRequest) => {
    sent.push(...topics[0]!.partitions)
    const results = [{ topicId: key.topicId, partitions: [{ partition: 0, errorCode: ErrorCode.NONE }] }]
    return new Promise((resolve) => time.after(40, () => resolve({ results })))
  }
  const image = { topics: { byName: new Map([[SHARE_STATE_TOPIC, { partitions: new Map([[0, { leader: 2 }]]) }]]) } }
  const options = { nodeId: 1, client: { sendAlone }, local: { partitionFor: () => 0 }, image: () => image }
  const states = new ShareStateClient({ ...options, retries: new Retries(time) } as unknown as ShareStateClientOptions)
  const acknowledge = (offset: number, leaderEpoch = 0) => {
    const stateBatches = [{ firstOffset: offset, lastOffset: offset, deliveryState: ACKNOWLEDGED, deliveryCount: 1 }]
    return states.write(key, {
      stateEpoch: 1,
      leaderEpoch,
      startOffset: 0,
      deliveryCompleteCount: offset,
      stateBatches,
    })
  }
  return { time, sent, acknowledge }
}

t.test(
  'queued writes of the state of one share partition are merged into one request, unless the writes have different leader epochs',
  async (t) => {
    const { time, sent, acknowledge } = setUp()
    const writes = [...Array.from({ length: 50 }, (_, index) => acknowledge(index + 1)), acknowledge(51, 1)]
    await time.run(80)
    t.same(new Set((await Promise.all(writes)).map(({ errorCode }) => errorCode)), new Set([ErrorCode.NONE]))
    t.equal(sent.length, 6)
    t.match(sent.slice(4), [
      { leaderEpoch: 0, deliveryCompleteCount: 50, stateBatches: [{ firstOffset: 5, lastOffset: 50 }] },
      { leaderEpoch: 1, deliveryCompleteCount: 51, stateBatches: [{ firstOffset: 51, lastOffset: 51 }] },
    ])
  },
)
