import t from 'tap'
import { CONFIG } from './cluster.ts'
import { Simulation } from './simulation.ts'

t.test('a leader stays exactly as long as it hears from a majority', async (t) => {
  for (const count of [3, 4, 5]) {
    const sim = Simulation.of(7, { count, kraftVersion: 1 })
    sim.settle()
    const leader = sim.leader!
    let running = count
    for (const follower of sim.nodes.filter((node) => node !== leader)) {
      follower.crash()
      running--
      sim.run(4 * CONFIG.fetchTimeoutMs)
      t.equal(leader.leads, running > count / 2, `${running} of ${count}`)
    }
  }
})
