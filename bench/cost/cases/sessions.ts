import { API_KEY } from '../../../protocol/api/index.ts'
import { errorName } from '../../../protocol/errors.ts'
import { ACKNOWLEDGE_TYPE } from '../../../protocol/share/state.ts'
import { Connection } from '../../connection.ts'
import { SHARE_TOPIC, ShareMember } from '../../share-member.ts'
import { type CostCase, type Load, tally } from '../case.ts'

/** Benchmark cases that fill a broker's memory with share sessions, share partition state or fetch sessions. */

const flags = ['--topic', SHARE_TOPIC]

export const cases: Record<string, CostCase> = {
  shareSessionsOfUnknownPartitions: { flags, load: shareSessions(2000, 1000, 1) },
  shareSessionsOfManyGroups: { flags: ['--topic', `${SHARE_TOPIC}:500`], load: shareSessions(500, 500, 0) },
  shareFetchOf20000Partitions: { flags, load: shareSessions(1, 20_000, 0) },
  shareFetchOf99000Partitions: { flags, load: shareSessions(1, 99_000, 0) },
  shareAcknowledgeOf20000Ranges: alternatingAcknowledgements(20_000),
  shareAcknowledgeOf50000Ranges: alternatingAcknowledgements(50_000),
  shareAcknowledgeOf90000Ranges: alternatingAcknowledgements(90_000),
  fetchSessionsOfManyPartitions: { load: fetchSessions(60, 10_000, 60) },
  fetchSessionsOfLongNames: { load: fetchSessions(100, 300, 10_000) },
}

/**
 * Returns a function that opens `count` share sessions on one connection, each for a different share group, and then
 * closes the connection.
 */
function shareSessions(count: number, partitionCount: number, firstPartition: number): Load {
  return async ({ address }) => {
    const connection = await Connection.open(address)
    const metadata = await connection.call(API_KEY.METADATA, 12, { topics: [{ name: SHARE_TOPIC }] })
    const partitions = Array.from({ length: partitionCount }, (_, index) => ({
      partitionIndex: firstPartition + index,
      acknowledgementBatches: [],
    }))
    const topics = [{ topicId: metadata.topics[0]!.topicId, partitions }]
    const limits = { maxWaitMs: 0, minBytes: 1, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] }
    const outcomes: string[] = []
    while (outcomes.length < count) {
      const request = { groupId: `group-${outcomes.length}`, memberId: 'a', shareSessionEpoch: 0, topics, ...limits }
      outcomes.push(errorName((await connection.call(API_KEY.SHARE_FETCH, 2, request)).errorCode))
    }
    connection.close()
    return tally(outcomes)
  }
}

function alternatingAcknowledgements(count: number): CostCase {
  const { RELEASE, ACCEPT } = ACKNOWLEDGE_TYPE
  let member: ShareMember
  return {
    flags,
    async prepare({ address }) {
      member = await ShareMember.holding(address, count)
    },
    load() {
      const types = Array.from({ length: count }, (_, offset) => (offset % 2 === 0 ? RELEASE : ACCEPT))
      return member.acknowledge(0, types).finally(() => member.connection.close())
    },
  }
}

/**
 * Returns a function that tries to open `count` fetch sessions. Each session names `topicCount` topics that do not
 * exist, with one partition for each topic.
 */
function fetchSessions(count: number, topicCount: number, nameLength: number): Load {
  return async ({ address }) => {
    const connection = await Connection.open(address)
    const topics = Array.from({ length: topicCount }, (_, index) => ({
      topic: String(index).padEnd(nameLength, 'x'),
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }],
    }))
    const request = { maxWaitMs: 0, minBytes: 0, sessionId: 0, sessionEpoch: 0, topics, forgottenTopicsData: [] }
    const outcomes: string[] = []
    while (outcomes.length < count) {
      const { sessionId } = await connection.call(API_KEY.FETCH, 12, request)
      outcomes.push(sessionId === 0 ? 'without a session' : 'with a session')
    }
    connection.close()
    return tally(outcomes)
  }
}
