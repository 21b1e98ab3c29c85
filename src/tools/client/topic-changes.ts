import { API_KEY, type ApiKey } from '../../../protocol/api/index.ts'

/**
 * The APIs that delete topics, change topic configs, reassign replicas and elect partition leaders. Requests of these
 * APIs must be handled by the active controller.
 */
export const TOPIC_CHANGES: ReadonlySet<ApiKey> = new Set([
  API_KEY.DELETE_TOPICS,
  API_KEY.INCREMENTAL_ALTER_CONFIGS,
  API_KEY.ALTER_PARTITION_REASSIGNMENTS,
  API_KEY.ELECT_LEADERS,
])
