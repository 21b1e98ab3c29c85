import t from 'tap'
import { scenario } from '../scenarios/cluster.ts'

t.test(
  'a follower does not reuse the buffers that hold large fetched batches, so the batches are intact when the follower becomes the leader',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    const values = [9000, 20_000, 9000, 20_000, 20_000, 9000].map((bytes, at) => String(at).repeat(bytes))
    for (const value of values) await c.outcome(c.produce(1, [value]))
    await c.stop(1)
    await c.until(() => c.replica(2).isLeader && c.replica(2).highWatermark === values.length, 'broker 2 leads')
    t.same(await c.read(2), values)
    t.equal(c.bytes(3), c.bytes(1))
  },
)
