import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ACKNOWLEDGE_TYPE, DELIVERY_STATE } from '../../../protocol/share/state.ts'
import { checkAcknowledgements } from '../../../src/replica/share/acknowledgements.ts'

const range = { firstOffset: 0, lastOffset: 4 }

/**
 * Checks an ACCEPT acknowledgement from `memberId` for records that member `a` has acquired. Returns the error code, or
 * undefined if the acknowledgement is valid.
 */
function accept(memberId: string, pending?: object) {
  const run = { ...range, delivery: range, deliveryState: DELIVERY_STATE.ACQUIRED, owner: 'a', pending }
  const records = { startOffset: 0, endOffset: 5, runs: [run], overlapping: () => [run] }
  const batches = [{ ...range, acknowledgeTypes: [ACKNOWLEDGE_TYPE.ACCEPT] }]
  return checkAcknowledgements(records as never, memberId, batches, false)?.errorCode
}

t.test('only the member that has acquired records can acknowledge them', async (t) => {
  t.equal(accept('a'), undefined)
  t.equal(accept('b'), ErrorCode.INVALID_RECORD_STATE)
})

t.test(
  'records cannot be acknowledged again while the share coordinator has yet to store their first acknowledgement',
  async (t) => {
    t.equal(accept('a', { deliveryState: DELIVERY_STATE.AVAILABLE }), ErrorCode.INVALID_RECORD_STATE)
  },
)
