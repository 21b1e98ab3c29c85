import { ErrorCode } from '../../../protocol/errors.ts'
import type { Group } from './group.ts'

/** Returns a group that has only offsets, committed without joining. Clients see it as an empty classic group. */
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
