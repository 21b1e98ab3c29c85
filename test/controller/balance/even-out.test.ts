import t from 'tap'
import { evenOut } from '../../../src/controller/balance/even-out.ts'
import type { PlannedBroker } from '../../../src/controller/balance/layout.ts'

t.test('a move that fails does not undo the moves that were finished before it', async (t) => {
  let loads = [6, 0, 0]
  let committed = [...loads]
  let steps = 0
  evenOut({
    members: loads.map((_, id) => ({ id, bytes: 0 }) as PlannedBroker),
    load: ({ id }) => loads[id]!,
    canMove: () => steps < 100,
    take({ from, to }) {
      steps++
      loads[from.id]!--
      loads[to.id]!++
      return to.id !== 2
    },
    undo() {
      loads = [...committed]
    },
    commit() {
      committed = [...loads]
    },
  })
  t.strictSame(loads, [3, 3, 0])
})
