import t from 'tap'
import { confirmEpoch, type EpochAnswer } from '../../../src/node/registry/confirm-epoch.ts'

/**
 * Returns whether the followers confirm that broker 1 is still the leader. A follower that has no entry in `answers` is
 * treated as down.
 */
const confirms = (isr: number[], elr: number[], minIsr: number, answers: Record<number, EpochAnswer>) =>
  confirmEpoch(
    { leader: 1, replicas: [1, 2, 3], isr, elr },
    minIsr,
    async (id) => answers[id] ?? Promise.reject(new Error('down')),
  ).then(
    () => true,
    () => false,
  )

t.test('confirmEpoch fails if a newer leader might have acknowledged a write', async (t) => {
  t.notOk(await confirms([1, 2, 3], [], 2, {}), 'the leader is cut off')
  t.notOk(await confirms([1, 2, 3], [], 2, { 2: 'newer', 3: 'notNewer' }))
  t.ok(await confirms([1, 2, 3], [], 2, { 3: 'notNewer' }), 'broker 2 alone could acknowledge nothing')
  t.notOk(await confirms([1, 2, 3], [], 1, { 2: 'unknown', 3: 'notNewer' }), 'here it could')
  t.ok(await confirms([1], [], 1, {}), 'no other broker can be elected')
  t.notOk(await confirms([1], [2], 2, {}), 'an eligible leader replica can be elected')
})
