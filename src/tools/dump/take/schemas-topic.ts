// Reads the topic in which a schema registry stores its state. Unlike the REST API, it also has the settings of subjects
// without versions, such as aliases, and the ids of permanently deleted schemas.
import { ErrorCode } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { SCHEMAS_TOPIC } from '../../../registry/config.ts'
import { RegistryState } from '../../../registry/state.ts'
import { replay } from '../../../registry/topic-records.ts'
import type { Client } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { retrying } from '../../client/retry.ts'
import { ledPartitions } from '../../client/topic-partitions.ts'
import { readPartitions } from './copy.ts'
import { planRanges, type Range } from './ranges.ts'

interface StoredRegistry {
  readonly state: RegistryState
  readonly unreadableRecords: number
}

/** Metadata omits a topic that the user may not describe, and tells that only to a request that names the topic. */
async function schemasRanges(client: Client): Promise<Range[]> {
  const topics = await client.topics([SCHEMAS_TOPIC]).catch((error) => {
    if (error instanceof ClientError && error.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return []
    throw error
  })
  return planRanges(client, ledPartitions(topics), { sinceMs: undefined, untilMs: undefined })
}

/** Returns an empty state if the cluster lacks the topic, and undefined if this user may not read it. */
export async function readSchemasTopic(client: Client, bytesPerSecond: number): Promise<StoredRegistry | undefined> {
  const state = new RegistryState({ defaultLevel: 'NONE', maxBytes: () => Number.POSITIVE_INFINITY })
  let unreadableRecords = 0
  const take = (batches: readonly BatchView[]) => {
    for (const batch of batches.filter(({ isControl }) => !isControl)) {
      for (const { key, value } of readRecords(batch)) {
        try {
          replay(state, key, value)
        } catch {
          unreadableRecords++
        }
      }
    }
  }
  try {
    const reads = (await retrying(client, () => schemasRanges(client))).map((range) => ({ ...range, take }))
    await readPartitions(client, reads, bytesPerSecond)
  } catch (error) {
    if (error instanceof ClientError && error.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return undefined
    throw error
  }
  return { state, unreadableRecords }
}
