import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { NO_START_OFFSET, type ShareKey, stateResult } from '../../../protocol/share/state.ts'
import { keysOf, StateChanges } from '../../../src/coordinator/group/share/state-changes.ts'
import { NO_STATE_PARTITIONS } from '../../../src/coordinator/group/share/state-partitions.ts'

/**
 * Initializes a share group's state for two topics, with a failure for partition 1 of `jobs`. Returns the partitions
 * that end up marked as initialized. `unit` says whether success is tracked per partition or per topic.
 */
async function initialized(unit: 'partition' | 'topic') {
  const initialize = async ({ topicId, partition }: ShareKey) =>
    stateResult(topicId === 'jobs' && partition === 1 ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NONE)
  const changes = new StateChanges({} as never, { states: { initialize } } as never)
  let state = NO_STATE_PARTITIONS
  changes.note = async (_groupId, change) => {
    state = change(state)
    return ErrorCode.NONE
  }
  const keys = keysOf('workers', new Map(Object.entries({ jobs: [0, 1], mails: [0, 1] })))
  await changes.initialize(
    'workers',
    1,
    keys.map((key) => ({ ...key, startOffset: NO_START_OFFSET })),
    unit,
  )
  return Object.fromEntries(state.initialized)
}

t.test(
  'a topic is recorded as initialized for a share group only if the state of all its partitions was initialized',
  async (t) => {
    t.same(await initialized('topic'), { mails: [0, 1] })
  },
)

t.test(
  'if a share group initializes its state partition by partition, a failure in one partition does not affect the other partitions',
  async (t) => {
    t.same(await initialized('partition'), { jobs: [0], mails: [0, 1] })
  },
)
