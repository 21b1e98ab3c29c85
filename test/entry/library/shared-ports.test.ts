import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { refuseSharedPorts } from '../../../src/node/recovery/taken-ports.ts'

t.test('a cluster whose controls would reach its client ports is refused before it binds one', async (t) => {
  await t.rejects(
    startCluster({ brokers: 3, port: 24_592, controls: 24_590 }),
    /port 24592 would serve both clients and odradek.admin.listener/,
  )
})

t.test('free ports, and one port on two addresses, are no collision', async (t) => {
  const at = (host: string, port: number) => ({ key: 'odradek.admin.listener', host, port })
  t.doesNotThrow(() => refuseSharedPorts([at('', 0), at('', 0), at('127.0.0.1', 9092), at('127.0.0.2', 9092)]))
})
