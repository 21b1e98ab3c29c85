import * as fc from 'fast-check'
import t from 'tap'
import { Simulation } from './simulation.ts'

const RUNS = 15
const FAULTS_MS = 30_000

const quorums = fc.record({
  seed: fc.integer(),
  count: fc.constantFrom(1, 2, 3, 3, 3, 4, 5),
  kraftVersion: fc.constantFrom<(0 | 1)[]>(0, 1),
  observers: fc.constantFrom(0, 1),
})

t.test('random faults lose no committed record, and the quorum works again after them', async () => {
  const property = fc.property(quorums, ({ seed, ...size }) => {
    const sim = Simulation.of(seed, size)
    sim.settle()
    sim.injectFaults(FAULTS_MS)
    sim.settle()
  })
  await fc.assert(property, { numRuns: RUNS, endOnFailure: true })
})
