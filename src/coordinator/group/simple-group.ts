import { ErrorCode } from '../../../protocol/errors.ts'
import type { Group } from './group.ts'

/**
 * Returns the Group object for a group id under which clients have committed offsets without ever joining. To clients,
 * such a group looks like an empty classic group.
 */
export const simpleGroup = (groupId: string): Group => ({
  type: 'classic',
  isUnused: true,
  listed: () => ({ protocolType: '', groupState: 'Empty' }),
  checkCommit: ({ generationId }) => (generationId < 0 ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID),
  checkOffsetDelete: () => ErrorCode.NONE,
  checkDelete: () => ErrorCode.NONE,
  isSubscribedTo: () => false,
  expiryBase: ({ commitTimestamp }) => commitTimestamp,
  tombstones: () => [{ type: 'group', groupId, value: null }],
})
