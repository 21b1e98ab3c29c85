import t from 'tap'
import type { Network } from '../../../src/base/network.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { createLogger } from '../../../src/base/system/logger.ts'
import { withSecondPort } from '../../../src/process/image/network.ts'

t.test(
  'the listener on port 9092 also listens on its advertised port, and still starts if the advertised port is already in use',
  async (t) => {
    const open = new Set<number>()
    const listen: Network['listen'] = async (bound) => {
      if (open.has(bound.port)) throw new Error('in use')
      open.add(bound.port)
      return { bound, close: async () => void open.delete(bound.port) }
    }
    const system = { ...createSystem(), network: { listen } as Network }
    const { network } = withSecondPort(system, 29092, createLogger({ level: 'error', format: 'text' }))
    const listenAt = (port: number) => network.listen({ host: '', port }, () => {})

    const both = await listenAt(9092)
    t.same([...open], [9092, 29092])
    await both.close()
    t.same([...open], [])

    await listenAt(29092)
    await (await listenAt(9092)).close()
    t.same([...open], [29092])
  },
)
