import t from 'tap'
import { NameResolver, type ResolveOptions } from '../../src/base/name-resolver.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

function setUp() {
  const time = new ManualTime()
  const asked: string[] = []
  const running = new Map<string, (outcome: string) => void>()
  const lookUp = (host: string) =>
    new Promise<string[]>((resolve, reject) => {
      asked.push(host)
      running.set(host, (outcome) => (outcome.startsWith('E') ? reject({ code: outcome }) : resolve([outcome])))
    })
  const resolver = new NameResolver({ timers: time, lookUp, threads: () => 2 })
  const resolve = (host: string, options: Partial<ResolveOptions> = {}) =>
    resolver.resolve(host, { timeoutMs: 2000, ...options }).then(
      ({ addresses, problem = 'current' }) => `${addresses} ${problem}`,
      ({ message }) => message,
    )
  /** Lets the system answer after `ms`, with an address or an error code. */
  async function answer(host: string, outcome: string, ms = 0) {
    await time.run(ms)
    running.get(host)!(outcome)
    running.delete(host)
    await time.run(0)
  }
  const round = async (host: string, outcome: string, ms = 0, options: Partial<ResolveOptions> = {}) =>
    (await Promise.all([resolve(host, options), answer(host, outcome, ms)]))[0]
  return { time, resolver, asked, running, resolve, answer, round }
}

t.test('with a quick name server, each connection gets the current address', async (t) => {
  const { round, time } = setUp()
  t.same([await round('a', '1'), await round('a', '2', 200)], ['1 current', '2 current'])
  t.equal(time.pending, 0)
})

t.test('callers share a look-up, and its late answer serves the next one at once', async (t) => {
  const { resolve, answer, asked } = setUp()
  const first = [resolve('a'), resolve('a', { timeoutMs: 10_000 })]
  await answer('a', '1', 5000)
  t.same(await Promise.all(first), ['DNS is slow to answer for the host name a', '1 current'])
  t.same(asked, ['a'])
  t.equal(await resolve('a'), '1 slow')
  await answer('a', '2', 5000)
  t.equal(await resolve('a'), '2 slow')
})

t.test('the last address serves while look-ups are slow or fail, unless a current one is needed', async (t) => {
  const { round } = setUp()
  t.equal(await round('a', 'ENOTFOUND'), 'the host name a cannot be resolved')
  await round('a', '1')
  t.equal(await round('a', 'EAI_AGAIN'), '1 EAI_AGAIN')
  t.match(await round('a', 'EAI_AGAIN', 0, { needsCurrent: true }), /DNS fails with EAI_AGAIN/)
  t.equal(await round('a', '2', 1500), '1 slow')
  t.equal(await round('a', '3', 1500, { needsCurrent: true }), '3 current')
})

t.test('without kept addresses, each caller waits for DNS', async (t) => {
  const { round, resolver } = setUp()
  resolver.keepsAddresses = false
  await round('a', '1')
  t.equal(await round('a', '2', 1500), '2 current')
  t.match(await round('a', 'EAI_AGAIN'), /DNS fails/)
})

t.test('names that hang take turns, and leave a thread to the others', async (t) => {
  const { round, resolve, running, answer } = setUp()
  for (const host of ['a', 'b']) await round(host, 'EAI_AGAIN', 20_000)
  for (const host of ['a', 'b', 'c']) void resolve(host)
  t.same([...running.keys()], ['a', 'c'])
  await answer('a', 'EAI_AGAIN', 20_000)
  void resolve('a')
  t.same([...running.keys()], ['c', 'b'])
})

t.test('a listener learns of a slow look-up before it ends, and of the next quick one', async (t) => {
  const { resolve, time, answer, round } = setUp()
  let last: string | undefined = 'nothing'
  const onLookup = (_: string, problem: string | undefined) => {
    last = problem
  }
  void resolve('a', { onLookup })
  await time.run(900)
  t.equal(last, 'nothing')
  await time.run(100)
  t.equal(last, 'slow')
  await answer('a', '1')
  await round('a', '1', 0, { onLookup })
  t.equal(last, undefined)
})

t.test('a watch ends when the name has another address', async (t) => {
  const { resolver, round, answer, time } = setUp()
  await round('a', '1')
  let moves = 0
  resolver.watch('a', ['1'], () => moves++)
  for (const outcome of ['ENOTFOUND', '1', '2']) await answer('a', outcome, 250)
  t.equal(moves, 0)
  await time.run(250)
  t.same([moves, time.pending], [1, 0])
})
