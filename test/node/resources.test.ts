import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { createMemorySystem } from '../../src/testing/memory-system.ts'

t.test('a cluster that has stopped holds no file and no timer', async (t) => {
  const system = createMemorySystem(1)
  const { disk, time } = system
  const files = new Set<{ path: string }>()
  const open = disk.open.bind(disk)
  disk.open = (...args) => {
    const file = open(...args)
    const close = file.close.bind(file)
    file.close = () => {
      files.delete(file)
      close()
    }
    files.add(file)
    return file
  }
  const timers = new Set<() => void>()
  const after = time.after.bind(time)
  time.after = (delayMs, task) => {
    const timer = after(delayMs, () => {
      timers.delete(task)
      task()
    })
    timers.add(task)
    return {
      cancel() {
        timers.delete(task)
        timer.cancel()
      },
    }
  }
  const finish = async (work: Promise<void>[]) => {
    const all = Promise.all(work)
    while ((await Promise.race([all, time.run(50)])) === undefined);
  }
  for (const life of ['first', 'second']) {
    const nodes = [1, 2].map((nodeId) => {
      const flags = {
        'process.roles': nodeId === 1 ? 'broker,controller' : 'broker',
        listeners:
          nodeId === 1 ? 'PLAINTEXT://localhost:9091,CONTROLLER://localhost:9093' : 'PLAINTEXT://localhost:9092',
        'controller.listener.names': 'CONTROLLER',
        'controller.quorum.voters': '1@localhost:9093',
        'metadata.log.max.record.bytes.between.snapshots': '500',
      }
      const topics = nodeId === 2 ? [{ name: 't', partitions: 2, replicationFactor: 2, configs: {} }] : []
      return new Node(system, setUp({ nodeId, flags, topics, dataDir: `/data-${nodeId}` }), silentLogger, t.threw)
    })
    for (const node of nodes) await finish([node.start()])
    await time.run(3000)
    for (const node of nodes.toReversed()) await finish([node.stop()])
    // The wait for the controller's consent is not cancelled, but runs out without an effect.
    await time.run(3000)
    t.strictSame([[...files].map(({ path }) => path), [...timers].map(String)], [[], []], life)
  }
})
