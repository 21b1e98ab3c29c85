import t from 'tap'
import type { Network } from '../../../../src/base/network.ts'
import { createSystem } from '../../../../src/base/system/create-system.ts'
import { createLogger } from '../../../../src/base/system/logger.ts'
import { withExtraPorts } from '../../../../src/entry/docker/container/network.ts'

t.test(
  'in a container, a broker that listens on port 9092 but advertises another port also binds the advertised port, if that port is free',
  async (t) => {
    const open = new Set<number>()
    const listen: Network['listen'] = async (bound) => {
      if (open.has(bound.port)) throw new Error('in use')
      open.add(bound.port)
      return { bound, release: () => {}, close: async () => void open.delete(bound.port) }
    }
    const system = { ...createSystem(), network: { listen } as Network }
    const { network } = withExtraPorts(system, [29092, 9094], createLogger({ level: 'error', format: 'text' }))
    const listenAt = (port: number) => network.listen({ host: '', port }, () => {})

    const all = await listenAt(9092)
    t.same([...open], [9092, 29092, 9094])
    await all.close()
    t.same([...open], [])

    await listenAt(29092)
    await (await listenAt(9092)).close()
    t.same([...open], [29092])
  },
)
