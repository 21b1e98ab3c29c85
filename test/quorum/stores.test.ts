import t from 'tap'
import { ControlType } from '../../protocol/records/control.ts'
import { DiskError } from '../../src/base/disk.ts'
import { parseBootstrapServers, parseStaticVoters } from '../../src/quorum/addresses.ts'
import { parseInitialControllers } from '../../src/quorum/format.ts'
import { QuorumStateStore } from '../../src/quorum/quorum-state-store.ts'
import { VoterHistory } from '../../src/quorum/voter-history.ts'
import { votersRecords } from '../../src/raft/voters.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { directoryOf } from '../controller/harness.ts'
import { voterOf } from './cluster.ts'
import { LogFiles } from './log-files.ts'

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA'

t.test('quorum-state has the format of Apache Kafka', async (t) => {
  const disk = new MemoryDisk()
  disk.makeDir('/log')
  const store = new QuorumStateStore(disk, '/log')
  t.equal(store.read(), undefined)
  const state = { epoch: 7, leaderId: 3, votedKey: { id: 2, directoryId: directoryOf(2) } }
  const noLeader = { epoch: 8, leaderId: -1, votedKey: undefined }
  const text = () => disk.readFile('/log/quorum-state').toString()
  store.write(state, { kraftVersion: 1, voterIds: [1, 2] }, true)
  t.equal(text(), `{"leaderId":3,"leaderEpoch":7,"votedId":2,"votedDirectoryId":"${directoryOf(2)}","data_version":1}`)
  t.strictSame(store.read(), state)
  store.write(state, { kraftVersion: 0, voterIds: [1, 2] }, true)
  t.equal(
    text(),
    '{"clusterId":"","leaderId":3,"leaderEpoch":7,"votedId":2,"appliedOffset":0,' +
      '"currentVoters":[{"voterId":1},{"voterId":2}],"data_version":0}',
  )
  t.strictSame(store.read(), { ...state, votedKey: { id: 2, directoryId: ZERO } })
  store.write(noLeader, { kraftVersion: 1, voterIds: [] }, true)
  t.equal(text(), `{"leaderId":-1,"leaderEpoch":8,"votedId":-1,"votedDirectoryId":"${ZERO}","data_version":1}`)
  t.strictSame(store.read(), noLeader)
})

t.test(
  'after a crash during a write, the quorum-state file has either its previous content or its new content',
  async (t) => {
    for (let stopAt = 0; ; stopAt++) {
      const disk = new MemoryDisk()
      disk.makeDir('/log')
      const store = new QuorumStateStore(disk, '/log')
      const state = (epoch: number) => ({ epoch, leaderId: -1, votedKey: undefined })
      store.write(state(1), { kraftVersion: 1, voterIds: [] }, true)
      let steps = 0
      disk.hook = () => (steps++ >= stopAt ? new DiskError('EIO', 'the machine has stopped') : undefined)
      let isWritten = false
      try {
        store.write(state(2), { kraftVersion: 1, voterIds: [] }, true)
        isWritten = true
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
      }
      disk.hook = undefined
      disk.crash('synced')
      const { epoch } = store.read()!
      t.ok(isWritten ? epoch === 2 : epoch <= 2, `step ${stopAt}: epoch ${epoch}`)
      if (isWritten) break
    }
  },
)

t.test(
  'VoterHistory returns the newest voter set, and returns the previous set again after a log truncation removes the newest set',
  async (t) => {
    const history = new VoterHistory()
    t.strictSame([history.latest, history.kraftVersion], [undefined, 0])
    history.restart(votersRecords([voterOf(1)]), 0)
    const first = history.latest
    t.match(first, { offset: -1, voters: [{ id: 1 }] })
    t.equal(history.kraftVersion, 1)
    history.add(votersRecords([voterOf(1), voterOf(2)]), 5)
    history.add([{ type: ControlType.SNAPSHOT_FOOTER, value: { version: 0 } }], 7)
    history.add(votersRecords([voterOf(2)]), 9)
    t.match(history.latest, { offset: 9, voters: [{ id: 2 }] })
    t.strictSame(history.below(9), [voterOf(1), voterOf(2)])
    history.truncateTo(9)
    t.match(history.latest, { offset: 5, voters: [{ id: 1 }, { id: 2 }] })
    history.truncateTo(3)
    t.equal(history.latest, first, 'the same object')
    history.restart([], 20)
    t.strictSame([history.latest, history.kraftVersion], [undefined, 0])
  },
)

t.test('addresses of voters and bootstrap servers are parsed, and invalid addresses are refused', async (t) => {
  t.match(parseStaticVoters(['1@a:9093', '2@[::1]:9094'], 'C'), [
    { id: 1, directoryId: ZERO, endpoints: [{ name: 'C', host: 'a', port: 9093 }] },
    { id: 2, endpoints: [{ name: 'C', host: '::1', port: 9094 }] },
  ])
  t.strictSame(parseBootstrapServers(['a:1', '[fe80::1]:2']), [
    { host: 'a', port: 1 },
    { host: 'fe80::1', port: 2 },
  ])
  for (const text of ['a', 'a:', 'a:x', 'a:70000', ':9', '::1:9'])
    t.throws(() => parseBootstrapServers([text]), /expected host:port/, text)
  t.strictSame(parseInitialControllers(`1@c1:9091:${directoryOf(1)},2@c2:9092:${directoryOf(2)}`, 'CONTROLLER'), [
    voterOf(1),
    voterOf(2),
  ])
  t.match(parseInitialControllers('1@c1:9091', 'C'), /expected id@host:port:directoryId, not 1@c1:9091/)
  for (const id of [ZERO, 'AAAAAAAAAAAAAAAAAAAAAQ', 'AAAAAAAAAAAAAAAAAAAAYw'])
    t.match(parseInitialControllers(`1@c1:9091:${id}`, 'C'), `directory id ${id} of controller 1 is reserved`)
  const twice = `1@a:1:${directoryOf(1)}`
  t.match(parseInitialControllers(`${twice},${twice}`, 'C'), /named twice/)
})

t.test('an election state that is deferred while an earlier one is being written is not lost', async (t) => {
  const { disk, logDir } = new LogFiles()
  const store = new QuorumStateStore(disk, logDir)
  const defer = (epoch: number) =>
    store.write({ epoch, leaderId: 1, votedKey: undefined }, { kraftVersion: 1, voterIds: [] }, false)
  defer(1)
  const settling = store.settle()
  defer(2)
  await settling
  t.equal(store.isSettled, false)
  await store.settle()
  disk.crash('synced')
  t.strictSame([store.isSettled, store.read()?.epoch], [true, 2])
})
