import t from 'tap'
import { simulate } from './simulation.ts'

const BROKERS = 3

t.test('two simulation runs with the same random seed are identical', async (t) => {
  const [first, again, other] = [
    await simulate({ seed: 7, minutes: 0.2, brokers: BROKERS }),
    await simulate({ seed: 7, minutes: 0.2, brokers: BROKERS }),
    await simulate({ seed: 8, minutes: 0.2, brokers: BROKERS }),
  ]
  t.equal(first.hash, again.hash)
  t.equal(first.acknowledged, again.acknowledged)
  t.not(first.hash, other.hash)
})

t.test('a simulation with consumer, streams and share groups violates no invariant', async (t) => {
  const { violation, world } = await simulate({ seed: 21, minutes: 0.33, groups: true })
  t.equal(violation, undefined, violation ? world.trace.tail(50).join('\n') : 'no violation')
  const trace = world.trace.tail().join('\n')
  for (const sign of [/readers-\S+ +has \[\S/, /counters-\S+ +has \[\d/, /workers-\S+ +acknowledges .*: NONE/])
    t.match(trace, sign)
})

t.test('simulations with three different seeds violate no invariant', async (t) => {
  for (let seed = 1; seed <= 3; seed++) {
    const { violation, acknowledged, world } = await simulate({ seed, minutes: 0.2, brokers: BROKERS })
    t.equal(violation, undefined, `seed ${seed}${violation ? `: ${world.trace.tail(50).join('\n')}` : ''}`)
    t.ok(acknowledged > 0, 'some records were acknowledged')
  }
})
