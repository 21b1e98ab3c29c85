import t from 'tap'
import { silentLogger } from '../../../src/base/logger.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'
import { instrumentedNode } from '../../../src/tools/controls/instrumented-node.ts'
import { until } from '../../until.ts'

t.test(
  'a broker whose controller runs on a separate node reports no problems while the controller runs, and reports a lost quorum once the controller stops',
  async (t) => {
    const system = createMemorySystem(1)
    const nodeOf = (id: number, roles: string, listeners: string) => {
      const quorum = { 'controller.listener.names': 'CONTROLLER', 'controller.quorum.voters': '1@localhost:9093' }
      const flags = { ...quorum, 'node.id': String(id), 'process.roles': roles, listeners }
      system.disk.makeDir(`/data-${id}`)
      const options = { logger: silentLogger, onFatal: (error: Error) => t.error(error) }
      return instrumentedNode(system, setUp({ flags, dataDir: `/data-${id}` }), options)
    }
    const within = async <T>(work: Promise<T>): Promise<T> => {
      await system.time.run(10_000)
      return work
    }
    const controller = nodeOf(1, 'controller', 'CONTROLLER://localhost:9093')
    const broker = nodeOf(2, 'broker', 'PLAINTEXT://localhost:9092')
    // The checks are loaded from the real disk, and then ask the controller over the simulated network.
    const findings = async () => {
      let isDone = false
      const found = broker.controls.findings().finally(() => (isDone = true))
      await until(() => system.time.run(10).then(() => isDone))
      return found
    }
    await within(Promise.all([controller.node.start(), broker.node.start()]))
    t.same(await findings(), [])

    await within(controller.stop())
    t.equal(broker.node.components!.quorum.leader.id, 1, 'the broker still names the former leader')
    t.match(await findings(), [{ kind: 'no-quorum', summary: 'The cluster has no active controller.' }])
  },
)
