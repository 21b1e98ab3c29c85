import { partitionKey } from '../../client/topic-partitions.ts'
import type { Reading } from '../consumer-history.ts'
import type { Finding } from '../finding.ts'
import { libraryOf } from '../setting-for.ts'
import { isReading } from '../stalls.ts'
import type { Survey } from '../survey.ts'
import { clientSubject, count } from '../words.ts'

/** The retries of a failing handler stay far below this: kafkajs makes 5, and Spring 9. */
const MIN_REPEATS = 100

/** Finds members that fetch one offset again and again, without ever leaving their group. */
export async function repeatedFetches(survey: Survey): Promise<Finding[]> {
  const loops = [...survey.consumers.readings.values()].flatMap((readings) =>
    readings.filter((one) => isLoop(survey, one)),
  )
  const commits = loops.length === 0 ? [] : await survey.offsets()
  return Array.from(
    Map.groupBy(loops, ({ groupIds }) => groupIds[0]!),
    ([groupId, [first]]) => {
      const commit = commits.find(
        (one) => one.groupId === groupId && one.offset >= 0 && partitionKey(one) === partitionKey(first!.began),
      )
      return { ...findingOf(survey, groupId, first!), offset: commit?.offset ?? first!.repeats!.offset }
    },
  )
}

function isLoop(survey: Survey, reading: Reading): boolean {
  const { began, repeats, groupIds } = reading
  if (repeats === undefined || repeats.count < MIN_REPEATS || groupIds.length !== 1) return false
  const place = { ...began, groupId: groupIds[0]! }
  const isCurrent = survey.consumers.readingsOf(place).at(-1) === reading && isReading(survey, place)
  return isCurrent && survey.positionOf(reading)?.offset === repeats.offset
}

function findingOf(survey: Survey, groupId: string, { began, repeats }: Reading): Finding {
  const { topic, partition, clientId } = began
  const ofKafkajs = 'With eachBatchAutoResolve: false, call resolveOffset() for each record that is handled. '
  return {
    kind: 'group-stuck',
    key: [groupId],
    severity: 'error',
    summary: `Group ${groupId} keeps fetching offset ${repeats!.offset} of ${partitionKey(began)}.`,
    evidence: [
      `${clientSubject(clientId)} has received it again ${count(repeats!.count, 'time')}, and asked for no later offset.`,
    ],
    advice: `${libraryOf(survey, clientId) === 'kafkajs' ? ofKafkajs : ''}A handler that retries the record without end causes this: see its log.`,
    groupId,
    topic,
    partition,
  }
}
