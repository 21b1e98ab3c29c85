import type { API_TABLE } from '../../../protocol/api/index.ts'
import type { ErrorCode } from '../../../protocol/errors.ts'

// scripts/declarations.js expands the two types below into unions of strings, so that the published package needs no
// .d.ts files for the modules in protocol/.

/** Name of an API in Kafka's protocol guide, such as `Produce`. */
export type ApiName = (typeof API_TABLE)[number]['name']

/** Name of an error in Kafka's protocol guide, such as `NOT_ENOUGH_REPLICAS`. */
export type ErrorName = Exclude<keyof typeof ErrorCode, 'NONE'>
