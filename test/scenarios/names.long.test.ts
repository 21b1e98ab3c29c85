import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { findUnhealthy } from '../sim/progress.ts'
import { scenario } from './cluster.ts'

const IDS = [1, 2, 3]
const PERMUTATIONS = [
  [1, 3, 2],
  [2, 1, 3],
  [2, 3, 1],
  [3, 1, 2],
  [3, 2, 1],
]

for (const dynamic of [false, true]) {
  for (const targets of PERMUTATIONS) {
    t.test(
      `${dynamic ? 'dynamic' : 'static'} voters whose names lead to the nodes ${targets} after a restart are whole soon after the names are right`,
      async (t) => {
        const c = await scenario(t, { dynamic })
        for (const id of IDS) c.node(id).kill('written')
        for (const from of IDS)
          for (const id of IDS) c.world.network.misdirect(`n${from}`, `n${id}`, `n${targets[id - 1]}`)
        for (const id of IDS) c.node(id).boot()
        await c.run(20_000)
        c.world.network.correctNames()
        await c.until(() => findUnhealthy(c.world).length === 0, 'a whole cluster', 10_000)
        t.equal((await c.outcome(c.produce(c.partition().leader, ['a']))).errorCode, ErrorCode.NONE)
      },
    )
  }
}

t.test('a follower whose name for the leader has led to another broker returns to the ISR', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.world.network.misdirect('n2', 'n1', 'n3')
  c.world.network.reset('n2', 'n1')
  await c.outcome(c.produce(1, ['a'], { acks: 1 }))
  await c.until(() => !c.partition().isr.includes(2), 'the follower has left the ISR')
  c.world.network.correctNames()
  await c.until(() => c.partition().isr.includes(2), 'the follower is back', 10_000)
  t.equal(c.bytes(2), c.bytes(1))
})
