import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { createMemorySystem } from '../../src/testing/memory-system.ts'

/** Starts a node that uses an in-memory disk, an in-memory network and a simulated clock. */
async function start(roles: string) {
  const { time, disk, network, random } = createMemorySystem(1)
  const clients = roles.includes('broker') ? ['PLAINTEXT://localhost:9092'] : []
  const flags = {
    'process.roles': roles,
    'controller.listener.names': 'CONTROLLER',
    listeners: [...clients, 'CONTROLLER://localhost:9093'].join(),
  }
  const setup = setUp({ flags, dataDir: '/data' })
  const node = new Node({ clock: time, timers: time, disk, network, random }, setup, silentLogger, (error) => {
    throw error
  })
  const within = async <T>(work: Promise<T>): Promise<T> => {
    await time.run(5000)
    return work
  }
  await within(node.start())
  return { node, time, within }
}

for (const roles of ['controller', 'broker,controller']) {
  t.test(
    `a node with process.roles=${roles} starts only those roles, and leaves no timer pending after it stops`,
    async (t) => {
      const { node, time, within } = await start(roles)
      t.equal(node.components!.controller!.role.isActive, true)
      t.equal(node.components!.broker !== undefined, roles.includes('broker'))
      await within(node.stop())
      t.equal(time.pending, 0)
    },
  )
}

t.test(
  'a clean stop of a single-node cluster fences the broker, so the next start need not wait for the old broker session to end',
  async (t) => {
    const { node, within } = await start('broker,controller')
    const { loader } = node.components!
    t.match(loader.image.cluster.brokers.get(1), { fenced: false })
    await within(node.stop())
    t.match(loader.image.cluster.brokers.get(1), { fenced: true })
  },
)
