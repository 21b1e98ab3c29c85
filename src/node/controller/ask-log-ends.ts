import { ANY_REPLICA_ID } from '../../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Leaderless, LogEnd } from '../../controller/most-complete.ts'
import type { BrokerImage } from '../../metadata/image.ts'
import type { Peer } from '../../net/peer.ts'
import { SPECIAL_TIMESTAMP } from '../../replica/serve/list-offsets.ts'
import { type BrokerAccess, connectToBroker } from './connect-to-broker.ts'

/** The only Fetch version with both topic names and diverging epochs. */
const FETCH_VERSION = 12
const NO_RECORDS = { low: -1, high: -1 }

/** The search for the epoch of a log's last record, which lies between `low` and `high`, both included. */
interface Search extends Leaderless {
  readonly endOffset: number
  low: number
  high: number
}

/**
 * Asks a broker whose heartbeats report no log ends: one of Apache Kafka, or of an earlier release. No request returns
 * the last epoch of a follower's log, but Fetch says whether an epoch ends before the log does, which permits a binary
 * search. Partitions with errors are left out.
 */
export async function askLogEnds(
  broker: BrokerImage,
  asked: readonly Leaderless[],
  access: BrokerAccess,
): Promise<LogEnd[]> {
  const peer = await connectToBroker(broker, 'recovery', access)
  if (peer === undefined) return []
  try {
    const searches = await beginSearches(peer, asked)
    while ([...searches.values()].some(isOpen)) await halve(peer, searches)
    return [...searches.values()].map(({ topic, partition, endOffset, low }) => ({
      topicId: topic.id,
      partition: partition.index,
      leaderEpoch: partition.leaderEpoch,
      lastEpoch: low,
      endOffset,
      highWatermark: -1,
      damagedOffsets: 0,
      earlierEpochs: [],
    }))
  } finally {
    peer.close()
  }
}

const isOpen = ({ low, high }: Search): boolean => low < high
const middleOf = ({ low, high }: Search): number => Math.floor((low + high) / 2)
const nameOf = ({ topic, partition }: Leaderless): string => `${topic.name}-${partition.index}`

async function beginSearches(peer: Peer, asked: readonly Leaderless[]): Promise<Map<string, Search>> {
  const timestamp = BigInt(SPECIAL_TIMESTAMP.LATEST)
  const { topics } = await peer.send(API_KEY.LIST_OFFSETS, {
    replicaId: ANY_REPLICA_ID,
    topics: asked.map(({ topic, partition }) => ({
      name: topic.name,
      partitions: [{ partitionIndex: partition.index, currentLeaderEpoch: partition.leaderEpoch, timestamp }],
    })),
  })
  const answers = new Map<string, (typeof topics)[number]['partitions'][number]>()
  for (const { name, partitions } of topics)
    for (const one of partitions) answers.set(`${name}-${one.partitionIndex}`, one)
  const searches = new Map<string, Search>()
  for (const one of asked) {
    const answer = answers.get(nameOf(one))
    if (answer?.errorCode !== ErrorCode.NONE) continue
    const epochs = answer.offset > 0 ? { low: 0, high: one.partition.leaderEpoch } : NO_RECORDS
    searches.set(nameOf(one), { ...one, endOffset: answer.offset, ...epochs })
  }
  return searches
}

async function halve(peer: Peer, searches: Map<string, Search>): Promise<void> {
  const open = [...searches.values()].filter(isOpen)
  const topics = open.map((search) => ({
    topic: search.topic.name,
    partitions: [
      {
        partition: search.partition.index,
        currentLeaderEpoch: search.partition.leaderEpoch,
        fetchOffset: search.endOffset,
        lastFetchedEpoch: middleOf(search),
        partitionMaxBytes: 0,
      },
    ],
  }))
  const request = { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
  const { responses } = await peer.send(API_KEY.FETCH, request, { version: FETCH_VERSION })
  const answers = new Map<string, { epochEnd: number; logStartOffset: number }>()
  for (const { topic, partitions } of responses) {
    for (const { partitionIndex, errorCode, divergingEpoch, logStartOffset } of partitions) {
      // OFFSET_OUT_OF_RANGE means that the epoch is newer than any in the log.
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
        answers.set(`${topic}-${partitionIndex}`, { epochEnd: divergingEpoch.endOffset, logStartOffset })
    }
  }
  for (const search of open) {
    const { epochEnd, logStartOffset } = answers.get(nameOf(search)) ?? {}
    if (epochEnd === undefined) searches.delete(nameOf(search))
    else if (logStartOffset === search.endOffset) Object.assign(search, NO_RECORDS)
    else if (epochEnd >= 0 && epochEnd < search.endOffset) search.low = middleOf(search) + 1
    else search.high = middleOf(search)
  }
}
