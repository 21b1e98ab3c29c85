import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'

/** An API without an entry is sent in its newest version. */
export type ApiVersions = Readonly<Partial<Record<ApiKey, number>>>

/** What kafkajs 2.2 sends. None of these versions has topic ids. */
export const KAFKAJS_VERSIONS: ApiVersions = {
  [API_KEY.PRODUCE]: 7,
  [API_KEY.FETCH]: 11,
  [API_KEY.LIST_OFFSETS]: 3,
  [API_KEY.OFFSET_COMMIT]: 5,
  [API_KEY.OFFSET_FETCH]: 4,
  [API_KEY.JOIN_GROUP]: 5,
  [API_KEY.HEARTBEAT]: 3,
  [API_KEY.LEAVE_GROUP]: 3,
  [API_KEY.SYNC_GROUP]: 3,
  [API_KEY.CREATE_TOPICS]: 3,
  [API_KEY.DELETE_RECORDS]: 1,
  [API_KEY.CREATE_PARTITIONS]: 1,
}
