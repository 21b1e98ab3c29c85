import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'

/** The APIs with which a load deletes topics, sets their configs and moves their leaders. They need the controller. */
export const TOPIC_CHANGES: ReadonlySet<ApiKey> = new Set([
  API_KEY.DELETE_TOPICS,
  API_KEY.INCREMENTAL_ALTER_CONFIGS,
  API_KEY.ALTER_PARTITION_REASSIGNMENTS,
  API_KEY.ELECT_LEADERS,
])
