import type { ConsoleEndpoint } from '../endpoint.ts'
import { ACCESS } from './access.ts'
import { CLUSTER } from './cluster.ts'
import { DISKS } from './disks.ts'
import { FLOW } from './flow.ts'
import { FORMATS } from './formats.ts'
import { GROUPS } from './groups.ts'
import { OBSERVATIONS } from './observations.ts'
import { RECORDS } from './records.ts'
import { SCHEMAS } from './schemas.ts'
import { STATE } from './state.ts'
import { TOPICS } from './topics.ts'
import { TRACE } from './trace.ts'
import { TRANSACTIONS } from './transactions.ts'

/** All JSON routes of the console. Both the HTTP server and its worker thread use this list. */
export const ENDPOINTS: readonly ConsoleEndpoint[] = [
  STATE,
  CLUSTER,
  DISKS,
  TOPICS,
  RECORDS,
  FORMATS,
  GROUPS,
  TRANSACTIONS,
  SCHEMAS,
  ACCESS,
  OBSERVATIONS,
  FLOW,
  TRACE,
].flat()
