import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker } from './harness.ts'

t.test(
  'a fetch session returns an error for a topic that has been deleted, or that has been deleted and recreated with another id',
  async (t) => {
    const broker = await TestBroker.start(t)
    const limits = { maxWaitMs: 0, minBytes: 0, forgottenTopicsData: [] }
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
    for (const [version, ofAnother] of [
      [12, ErrorCode.NONE],
      [18, ErrorCode.INCONSISTENT_TOPIC_ID],
    ] as const) {
      const topicId = await broker.createTopic('t')
      const topics = [{ topic: 't', topicId, partitions }]
      const { sessionId } = await broker.send(API_KEY.FETCH, version, { ...limits, sessionEpoch: 0, topics })
      t.not(sessionId, 0)
      let sessionEpoch = 1
      const next = async () => {
        const request = { ...limits, sessionId, sessionEpoch: sessionEpoch++, topics: [] }
        return (await broker.send(API_KEY.FETCH, version, request)).responses[0]?.partitions[0]?.errorCode
      }
      await broker.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['t'], timeoutMs: 1000 })
      t.equal(await next(), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `v${version}`)
      await broker.createTopic('t')
      t.equal(await next(), ofAnother, `v${version}, after a new topic took the name`)
      await broker.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['t'], timeoutMs: 1000 })
    }
  },
)
