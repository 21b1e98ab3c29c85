import t from 'tap'
import { hasTooFewVoters, judgeStop, type PartitionState } from '../../../src/tools/findings/ok-to-stop/judge.ts'

const NOTHING = { voters: [], caughtUp: [], partitions: [], unchecked: [] }

t.test('more than half of the voters must remain', async (t) => {
  const cases: [voters: number, behind: number[], stopped: number[], answer: string][] = [
    [1, [], [1], 'never'],
    [1, [], [9], 'yes'],
    [2, [], [1], 'never'],
    [2, [2], [9], 'not now'],
    [3, [], [1], 'yes'],
    [3, [2], [1], 'not now'],
    [3, [1], [1], 'yes'],
    [4, [], [1], 'yes'],
    [4, [2], [1], 'not now'],
    [4, [], [1, 2], 'never'],
    [5, [], [1, 2], 'yes'],
  ]
  for (const [length, behind, stopped, expected] of cases) {
    const voters = Array.from({ length }, (_, at) => at + 1)
    const answer = judgeStop(
      { ...NOTHING, voters, caughtUp: voters.filter((id) => !behind.includes(id)) },
      stopped,
      true,
    )
    const found = answer.ok ? 'yes' : hasTooFewVoters(answer) ? 'never' : 'not now'
    t.equal(found, expected, `${length} voters, [${behind}] behind, without ${stopped}`)
  }
})

t.test('each partition needs a leader, its minimum of in-sync replicas, and a disk with room', async (t) => {
  const usual = { topic: 't', partition: 0, leaderId: 1, replicas: [1, 2, 3], inSync: [1, 2, 3], minInsyncReplicas: 2 }
  const two = { replicas: [1, 2], inSync: [1, 2] }
  const cases: [what: string, state: Partial<PartitionState>, obstacle?: string][] = [
    ['all are in sync', {}],
    ['the stopped one is behind', { leaderId: 2, inSync: [2, 3] }],
    ['another is behind', { inSync: [1, 2] }, 'partitions'],
    ['another is behind, and one suffices', { inSync: [1, 2], minInsyncReplicas: 1 }],
    ['there is no leader', { leaderId: -1 }, 'partitions'],
    ['both of two are needed', two, 'unavoidable'],
    ['the only replica is elsewhere', { leaderId: 2, replicas: [2], inSync: [2] }],
    ['a successor is full', { onFullDisk: [3] }, 'fullDisks'],
    ['a follower is full, and the leader stays', { leaderId: 2, onFullDisk: [3] }],
    ['a full one is out of sync', { inSync: [1, 2], minInsyncReplicas: 1, onFullDisk: [3] }],
    ['the stopped leader is full', { onFullDisk: [1] }],
    ['the stopped leader is as full as its successor', { onFullDisk: [1, 2] }],
  ]
  for (const [what, state, obstacle] of cases) {
    const answer = judgeStop({ ...NOTHING, partitions: [{ ...usual, onFullDisk: [], ...state }] }, [1], false)
    const found = (['partitions', 'unavoidable', 'fullDisks'] as const).filter((list) => answer[list].length > 0)
    t.same([answer.ok, found], [obstacle === undefined, obstacle ? [obstacle] : []], what)
  }
  t.notOk(judgeStop({ ...NOTHING, unchecked: ['A broker is silent.'] }, [1], true).ok)
})
