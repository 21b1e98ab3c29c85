import t from 'tap'
import { byRole, ROLES } from '../../../src/coordinator/group/streams/member.ts'
import { assignSticky } from '../../../src/coordinator/group/streams/sticky.ts'

t.test('the tasks of a new streams group are spread over the processes by their number of threads', async (t) => {
  for (const threads of ['aabbbb', 'aaaaaabb', 'aabbbbcccccc']) {
    const members = [...threads].map((processId) => ({
      processId,
      assigned: byRole(() => new Map()),
      taskOffsets: new Map(),
    }))
    const targets = assignSticky(members, [{ subtopologyId: '0', count: members.length / 2, isStateful: true }], 0)
    const busy = [...threads].filter((_, index) => targets[index]![ROLES[0]].size > 0)
    t.equal(busy.map((process) => process.repeat(2)).join(''), threads, 'half of the threads of each process')
  }
})
