import t from 'tap'
import { Positions } from '../../../src/api/activity/positions.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

t.test('a group whose leader has assigned nothing of an existing topic gets time to join again', async (t) => {
  const time = new ManualTime()
  const positions = new Positions(time, () => [])
  positions.assigned({ clientId: 'c' } as never, { groupId: 'g', memberId: 'm' } as never)
  const look = (hasInput: boolean) =>
    positions.missingIn({ groupId: 'g', members: [{ memberId: 'm', partitions: [] }] }, [], hasInput)
  t.same([look(true), look(false)], ['its leader has assigned no partition yet', undefined])
  time.advance(2001)
  t.equal(Array.from({ length: 50 }, () => look(true)).at(-1), undefined, 'an assignor may mean it')
})
