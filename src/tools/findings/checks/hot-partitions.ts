import { topicConfigs } from '../../client/configs.ts'
import type { Finding } from '../finding.ts'
import type { Span, Survey } from '../survey.ts'
import { bytesText, count } from '../words.ts'

const MIN_RECORDS = 1000
/**
 * To count as hot, a partition must have at least MIN_FACTOR times as many records as the topic's other partitions have
 * on average.
 */
const MIN_FACTOR = 5
/**
 * The check samples up to `most` records from the end of a partition. A key is hot if it appears in more than half of
 * the sampled records, and in at least `least` of them.
 */
const SAMPLE = { most: 500, least: 20 }
/** The maximum number of partitions from which this check reads records. */
const MAX_READ = 20
const MAX_KEY_BYTES = 60
/** Fewer records than this overload no consumer. */
const MIN_PER_SECOND = 2
/** Matches the topics whose keys a tool chooses, such as `__debezium-heartbeat.shop`. */
const OF_TOOL = /^_/

const sizeOf = ({ start, end }: Span): number => end - start

/**
 * Finds partitions that are oversized because of one hot key. Uneven sizes can have other causes, such as newly added
 * partitions or a burst of keyless records. So the check confirms the hot key by sampling recent records.
 */
export async function hotPartitions(survey: Survey): Promise<Finding[]> {
  const uneven = [...Map.groupBy([...survey.spans.values()], ({ topic }) => topic)].flatMap(([topic, spans]) => {
    if (OF_TOOL.test(topic)) return []
    if (spans.length < 2 || spans.length !== survey.topics.get(topic)!.partitions.length) return []
    const hot = spans.reduce((largest, span) => (sizeOf(span) > sizeOf(largest) ? span : largest))
    const total = spans.reduce((sum, span) => sum + sizeOf(span), 0)
    const average = (total - sizeOf(hot)) / (spans.length - 1)
    return sizeOf(hot) >= Math.max(MIN_RECORDS, MIN_FACTOR * average) ? { hot, total, partitions: spans.length } : []
  })
  const findings: Finding[] = []
  const configs = await topicConfigs(
    survey.client,
    uneven.map(({ hot }) => hot.topic),
    ['cleanup.policy'],
  )
  // Compacted topics are not checked. They hold data such as Kafka Connect's offsets or Kafka Streams' state, in which
  // it is normal for one key to be written far more often than the others.
  const streams = uneven.filter(({ hot }) => !configs.get(hot.topic)?.[0]?.value?.includes('compact'))
  streams.sort((one, other) => other.total - one.total)
  for (const { hot, total, partitions } of survey.firstOf(streams, MAX_READ, 'uneven topic')) {
    const read = () => survey.firstRecords(hot, hot.stable - SAMPLE.most, hot.stable)
    const records = (await survey.attempt('Hot partitions', read)) ?? []
    const byKey = Map.groupBy(
      records.filter(({ key }) => key !== null),
      ({ key }) => key!.toString('latin1'),
    )
    const same = [...byKey.values()].find(({ length }) => length >= SAMPLE.least && length > records.length / 2)
    if (same === undefined) continue
    const seconds = (records.at(-1)!.timestamp - records[0]!.timestamp) / 1000
    if (records.length < MIN_PER_SECOND * seconds) continue
    const { topic, partition } = hot
    const most = `${same.length} of ${records.length} recent records have`
    const line = `${most} one key. "${survey.client.commands.showRecord(hot, same[0]!.offset)}" shows such a record.`
    findings.push({
      kind: 'hot-partition',
      key: [topic],
      severity: 'warning',
      summary: `Partition ${partition} has ${Math.floor((100 * sizeOf(hot)) / total)}% of the records of topic ${topic}.`,
      evidence: [
        `It has ${count(sizeOf(hot), 'record')}; all ${partitions} partitions together have ${count(total, 'record')}.`,
        line,
      ],
      quote: { line, withContents: `${most} the key ${bytesText(same[0]!.key!, MAX_KEY_BYTES)}.` },
      advice:
        'One consumer and one broker do most of the work. Choose a key with more values, or leave the key null (not ' +
        'empty) for records whose order does not matter.',
      topic,
      partition,
    })
  }
  return findings
}
