import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { KillableSystem } from '../../src/entry/library/killable-system.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { batchOf, Wire } from '../api/harness.ts'

/**
 * Detects unsafe renames, where an unsynced file is renamed over an existing one. The returned array collects the paths
 * of the unsynced files.
 */
function watchRenames(disk: MemoryDisk): string[] {
  const unsynced = new Set<string>()
  const found: string[] = []
  disk.hook = ({ kind, path }) => {
    if (kind === 'write' || kind === 'truncate' || kind === 'create') unsynced.add(path)
    else if (kind === 'sync') unsynced.delete(path)
    else if (kind === 'rename') {
      if (unsynced.delete(path) && disk.exists(path.replace(/(\.next)?\.tmp$/, ''))) found.push(path)
    }
    return undefined
  }
  return found
}

t.test(
  'across several starts and stops of a broker, every file is synced before it replaces its older version',
  async (t) => {
    const disk = new MemoryDisk({ wallMs: () => Date.now() })
    const unsafe = watchRenames(disk)
    const replaced = new Set<string>()
    const watched = disk.hook!
    disk.hook = (operation) => {
      if (operation.kind === 'rename') replaced.add(operation.path.replace(/.*\//, ''))
      return watched(operation)
    }
    for (let run = 0; run < 3; run++) {
      const setup = setUp({
        port: 0,
        host: '127.0.0.1',
        flags: { 'log.dirs': '/one,/two', 'log.flush.offset.checkpoint.interval.ms': '20' },
        topics: [{ name: 't', partitions: 4, replicationFactor: 1, configs: { 'segment.bytes': '1048576' } }],
      })
      const broker = new Node({ ...createSystem(), disk }, setup, silentLogger, (error) => t.error(error))
      await broker.start()
      const wire = await Wire.open(broker.listeners[0]!.advertised.port)
      for (let i = 0; i < 6; i++) {
        const partitionData = [0, 1].map((index) => ({ index, records: batchOf(['x'.repeat(400_000)]) }))
        const topicData = [{ name: 't', partitionData }]
        const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topicData })
        t.strictSame(
          responses[0]!.partitionResponses.map(({ errorCode }) => errorCode),
          [0, 0],
        )
      }
      wire.close()
      await broker.stop()
    }
    t.ok(replaced.has('leader-epoch-checkpoint.next.tmp'), 'leader epochs were replaced')
    t.ok(replaced.has('quorum-state.next.tmp'), 'quorum-state was replaced')
    t.strictSame(unsafe, [])
  },
)

t.test('a topic that was created right before a power failure keeps its id and its records', async (t) => {
  const disk = new MemoryDisk({ wallMs: () => Date.now() })
  const start = async () => {
    const setup = setUp({
      port: 0,
      host: '127.0.0.1',
      flags: { 'log.dirs': '/one' },
      topics: [{ name: 't', partitions: 1, replicationFactor: 1, configs: { 'flush.messages': '1' } }],
    })
    const system = new KillableSystem({ ...createSystem(), disk })
    const broker = new Node(system, setup, silentLogger, () => {})
    await broker.start()
    t.teardown(() => (system.alive ? broker.stop().catch(() => {}) : undefined))
    return { broker, system }
  }
  const { broker, system } = await start()
  const wire = await Wire.open(broker.listeners[0]!.advertised.port)
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(['kept']) }] }]
  const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topicData })
  t.equal(responses[0]!.partitionResponses[0]!.errorCode, 0)
  wire.close()
  const { topicId } = broker.components!.logs.get('t', 0)!
  system.kill()
  disk.crash('synced')
  const again = await start()
  t.match(again.broker.components!.logs.get('t', 0), { topicId, logEndOffset: 1 })
})
