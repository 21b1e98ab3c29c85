// The REST API of a schema registry lists neither the settings of subjects without versions, such as aliases, nor the
// ids of permanently deleted schemas. This file finds them in the topic in which the registry stores its state.
import { ErrorCode } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { RegistryState } from '../../../registry/state.ts'
import { replay } from '../../../registry/topic-records.ts'
import type { Client } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { retrying } from '../../client/retry.ts'
import { ledPartitions } from '../../client/topic-partitions.ts'
import { readPartitions } from './copy.ts'
import { planRanges, type Range } from './ranges.ts'

export const SCHEMAS_TOPIC = '_schemas'

/** Returns the offsets of the topic's partitions, or none if this user does not see the topic. */
export async function schemasRanges(client: Client): Promise<Range[]> {
  const topics = (await client.topics(null)).filter(({ name }) => name === SCHEMAS_TOPIC)
  return planRanges(client, ledPartitions(topics), { sinceMs: undefined, untilMs: undefined })
}

export interface StoredRegistry {
  /** The subjects that have a config or a mode. Null stands for the whole registry. */
  readonly subjects: readonly (string | null)[]
  readonly highestId: number
  readonly unreadableRecords: number
}

/** Returns undefined if the cluster lacks the topic, or if this user may not read it. */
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
  const reads = (await retrying(client, () => schemasRanges(client))).map((range) => ({ ...range, take }))
  if (reads.length === 0) return undefined
  try {
    await readPartitions(client, reads, bytesPerSecond)
  } catch (error) {
    if (error instanceof ClientError && error.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return undefined
    throw error
  }
  return { subjects: [...state.configs.keys(), ...state.modes.keys()], highestId: state.highestId, unreadableRecords }
}
