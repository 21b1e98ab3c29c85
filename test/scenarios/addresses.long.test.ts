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

const votersWith = (first: string) => ({ 'controller.quorum.voters': `101@${first},102@n102:9093,103@n103:9093` })

for (const wrong of ['private:9093', 'n101:9999']) {
  t.test(`brokers reach a controller at their own entry, although its file calls it ${wrong}`, async (t) => {
    const own = { listeners: 'CONTROLLER://:9093', 'controller.quorum.voters': `101@${wrong}` }
    const c = await scenario(t, { controllers: 1, nodeConfig: (id) => (id === 101 ? own : {}) })
    await c.stop(101)
    await c.boot(101)
    await c.waitForController()
    t.equal(await c.createTopic('later'), 0)
    t.same(c.components(1).quorum.leader.endpoint, { host: 'n101', port: 9093 })
  })

  t.test(`a broker whose own entry is ${wrong} reaches that controller at its advertised address`, async (t) => {
    const c = await scenario(t, { controllers: 3, nodeConfig: (id) => (id === 1 ? votersWith(wrong) : {}) })
    while (c.active.id !== 101) {
      const { id } = c.active
      await c.stop(id)
      await c.waitForController()
      await c.boot(id)
      await c.allInSync()
    }
    t.equal(await c.createTopic('later'), 0)
    t.same(c.components(1).quorum.leader.endpoint, { host: 'n101', port: 9093 })
  })
}
