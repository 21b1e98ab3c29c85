import t from 'tap'
import { scenario } from './cluster.ts'

for (const dynamic of [false, true]) {
  t.test(
    `${dynamic ? 'dynamic' : 'static'} voters that bind all interfaces need no name of their machine`,
    async (t) => {
      const nodeConfig = (id: number) => ({ listeners: `PLAINTEXT://n${id}:9092,CONTROLLER://:9093` })
      const c = await scenario(t, { dynamic, nodeConfig })
      const { id } = c.active
      await c.stop(id)
      await c.boot(id)
      await c.allInSync()
      for (const nodes of [c.components(id).quorum.voters, [...c.image.cluster.controllers.values()]])
        t.same(nodes.map(({ endpoints }) => [...endpoints.values()][0]!.host).sort(), ['n1', 'n2', 'n3'])
    },
  )
}
