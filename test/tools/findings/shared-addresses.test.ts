import t from 'tap'
import { silentLogger } from '../../../src/base/logger.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'
import { Client } from '../../../src/tools/client/client.ts'
import { instrumentedNode } from '../../../src/tools/controls/instrumented-node.ts'
import { clusterState } from '../../../src/tools/findings/cluster-state.ts'

t.test('a broker that advertises the address of another is named, and does not count as answering', async (t) => {
  const system = createMemorySystem(1)
  const shared = {
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': '1@localhost:9093',
    'advertised.listeners': 'PLAINTEXT://localhost:9091',
  }
  const own = [
    {
      'node.id': '1',
      'process.roles': 'broker,controller',
      listeners: 'PLAINTEXT://localhost:9091,CONTROLLER://localhost:9093',
    },
    { 'node.id': '2', 'process.roles': 'broker', listeners: 'PLAINTEXT://localhost:9092' },
  ]
  const starts = own.map((flags, at) => {
    system.disk.makeDir(`/data-${at}`)
    const setup = setUp({ flags: { ...shared, ...flags }, dataDir: `/data-${at}` })
    return instrumentedNode(system, setup, { logger: silentLogger, onFatal: (error) => t.error(error) }).node.start()
  })
  await Promise.all([...starts, system.time.run(10_000)])
  const options = { clientId: 'test', software: { name: 'test', version: '1' }, security: {} }
  const asked = Client.connect(system, [{ host: 'localhost', port: 9091 }], options).then(clusterState)
  const [{ findings, answering, down }] = await Promise.all([asked, system.time.run(3000)])
  t.same({ answering, down }, { answering: [1], down: [] })
  t.same(
    findings.map(({ summary, nodeId }) => [summary, nodeId]),
    [['Brokers 1 and 2 advertise the same address, localhost:9091.', 2]],
  )
})
