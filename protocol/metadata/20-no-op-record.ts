import { message } from '../schema/message.ts'

/** This record changes no metadata. Committing it proves that the quorum is working (KIP-835). */

export const NoOpRecord = message('NoOpRecord', { key: 20, versions: [0, 0], flexible: 0 }, {})
export type NoOpRecord = typeof NoOpRecord.T
