import t from 'tap'
import { restoreElection } from '../../../src/quorum/damage/restore-election.ts'
import { QuorumStateStore } from '../../../src/quorum/quorum-state-store.ts'
import { topic, voterOf } from '../cluster.ts'
import { LogFiles } from '../log-files.ts'

t.test(
  'a node with a damaged quorum-state and no copy grants no vote, and abstains if it has fellow voters',
  async (t) => {
    for (const [isController, isSoleVoter, standing] of [
      [true, false, 'forgetful'],
      [true, true, 'whole'],
      [false, false, 'whole'],
    ] as const) {
      const files = new LogFiles()
      files.segment(0, [3, topic('a')])
      files.write('quorum-state', '{')
      const state = restoreElection(new QuorumStateStore(files.disk, files.logDir), files.open(), {
        isController,
        isSoleVoter,
      })
      t.hasStrict(state, { epoch: 3, leaderId: -1, votedKey: { id: 2 ** 31 - 1 } })
      t.equal(files.progress.current.standing.kind, standing)
    }
  },
)

t.test('if quorum-state differs from its copy, only a controller takes a higher epoch from it', async (t) => {
  const election = { epoch: 5, leaderId: -1, votedKey: undefined }
  for (const [change, isController, epoch] of [
    [{ epoch: 6 }, true, 6],
    [{ epoch: 6 }, false, 5],
    [{ epoch: 4 }, true, 5],
    [{ leaderId: 2 }, true, 5],
    [{ votedKey: voterOf(2) }, true, 5],
  ] as const) {
    const files = new LogFiles()
    files.progress.save({ election })
    const store = new QuorumStateStore(files.disk, files.logDir)
    store.write({ ...election, ...change }, { kraftVersion: 1, voterIds: [] }, true)
    const state = restoreElection(store, files.open(), { isController, isSoleVoter: false })
    t.hasStrict(state, { epoch, leaderId: -1, votedKey: { id: 2 ** 31 - 1 } })
  }
})
