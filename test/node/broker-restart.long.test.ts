import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { scenario } from '../scenarios/cluster.ts'
import { register, registration } from '../scenarios/registrations.ts'

/**
 * The time within which a restarted broker must be up. The limit is far below broker.session.timeout.ms (9 seconds), so
 * a broker that waits for its old session to expire fails the test.
 */
const RESTART_MS = 2500

for (const [what, controllers] of [
  ['a broker', 1],
  ['a node with both roles', undefined],
] as const) {
  t.test(
    `after being killed and restarted, ${what} registers without waiting for its old broker session to expire`,
    async (t) => {
      const config = { 'odradek.fast.failover.enable': 'false' }
      const c = await scenario(t, controllers === undefined ? { config } : { config, controllers })
      const { epoch } = c.image.cluster.brokers.get(2)!
      c.node(2).kill('written')
      await c.run(500)
      c.node(2).boot()
      const ms = await c.until(() => c.node(2).state === 'up', 'node 2 is up')
      t.ok(ms < RESTART_MS, `${ms} ms`)
      await c.waitForController()
      t.ok(c.image.cluster.brokers.get(2)!.epoch > epoch)
    },
  )
}

t.test(
  'a second process cannot register as a broker that is still live, even if it has the same log directory ids',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    const { epoch, logDirs } = c.image.cluster.brokers.get(2)!
    for (let i = 0; i < 3; i++) {
      const { errorCode } = await register(c, { ...registration(2), logDirs: [...logDirs] })
      t.equal(errorCode, ErrorCode.DUPLICATE_BROKER_REGISTRATION)
      await c.run(5000)
    }
    t.match(c.image.cluster.brokers.get(2), { epoch, fenced: false })
  },
)
