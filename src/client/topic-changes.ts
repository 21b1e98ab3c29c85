import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'

/**
 * The APIs that are used to delete topics, change their configs and move their leaders. The active controller must
 * handle these requests.
 */
export const TOPIC_CHANGES: ReadonlySet<ApiKey> = new Set([
  API_KEY.DELETE_TOPICS,
  API_KEY.INCREMENTAL_ALTER_CONFIGS,
  API_KEY.ALTER_PARTITION_REASSIGNMENTS,
  API_KEY.ELECT_LEADERS,
])
