import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { HttpError, HttpRequest } from '../../../src/http/routes.ts'
import { passwordGuard } from '../../../src/tools/console/password-guard.ts'
import { loggedIn, routesAt } from './routes.ts'

function guarded() {
  const time = { nowMs: 0 }
  const guard = passwordGuard('realm', 'secret', { monotonicMs: () => time.nowMs })
  const statusOf = async (host: string, password: string): Promise<number> => {
    try {
      await guard({ remote: { host, port: 1 }, headers: loggedIn(`me:${password}`) } as HttpRequest)
      return 200
    } catch (error) {
      return (error as HttpError).status
    }
  }
  return { time, statusOf }
}

t.test(
  'the console blocks a client address after ten wrong passwords, even if the login attempts are concurrent',
  async (t) => {
    await using broker = await startBroker({ console: true, config: { 'odradek.console.password': 'secret' } })
    const as = (login: string) => routesAt(broker.consoleUrl, loggedIn(login)).refusal('GET', 'about')
    for (let at = 0; at < 20; at++) t.match(await as('me:old'), /^401/, 'the same password counts once')
    t.match(await as('me:secret'), /^200/)
    const answers = await Promise.all(Array.from({ length: 20 }, (_, at) => as(`me:guess-${at}`)))
    t.equal(answers.filter((answer) => answer.startsWith('401')).length, 9)
    t.match(await as('me:secret'), /^429 Too many wrong passwords came from this address\. Try again in \d+ s\.$/)
    const { headers } = await fetch(broker.consoleUrl!)
    t.match(headers.get('retry-after'), /^\d+$/)
  },
)

t.test(
  'a client address that sends ten wrong passwords is blocked for a minute, while other addresses can still log in',
  async (t) => {
    const { time, statusOf } = guarded()
    for (let at = 0; at < 10; at++) await statusOf('a', `guess-${at}`)
    time.nowMs = 59_999
    t.same([await statusOf('a', 'secret'), await statusOf('b', 'secret')], [429, 200])
    time.nowMs = 60_000
    t.equal(await statusOf('a', 'secret'), 200)
  },
)

t.test(
  'the console counts wrong passwords separately for up to 1,000 client addresses, and all other addresses share one counter',
  async (t) => {
    const { statusOf } = guarded()
    for (let at = 0; at < 1010; at++) await statusOf(`host-${at}`, `guess-${at}`)
    t.same([await statusOf('host-0', 'secret'), await statusOf('new', 'secret')], [200, 429])
  },
)
