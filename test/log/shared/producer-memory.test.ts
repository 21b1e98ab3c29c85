import t from 'tap'
import { RETRY_WINDOW_SECONDS } from '../../../src/log/shared/producer-memory.ts'
import { batch, LogWorld } from '../world.ts'

t.test('a refusal drops idle producers, and looks for them at most every five seconds', async (t) => {
  const w = new LogWorld()
  const { producerMemory, memory } = w.environment
  for (let producerId = 0; producerId < 120; producerId++)
    w.append(batch({ producerId, producerEpoch: 0, baseSequence: 0 }))
  const { heldBytes } = producerMemory
  memory.limitOf = () => heldBytes
  const hasDropped = [RETRY_WINDOW_SECONDS, 4, 1].map((seconds) => {
    w.time.advance(1000 * seconds)
    producerMemory.maybeDropIdle()
    return !producerMemory.knows(0)
  })
  t.same(hasDropped, [false, false, true])
})
