// The size of a request follows what the link, the quota and the topic take.
import { Readable } from 'node:stream'
import t, { type Test } from 'tap'
import { freePortRow } from '../../../ports.ts'
import { TcpProxy } from '../../../tcp-proxy.ts'
import { brokerFor, numbered } from '../setup.ts'

async function behindLink(t: Test, bytesPerSecond: number) {
  const port = await freePortRow(1)
  const link = Object.assign(await new TcpProxy(0, port).start(), { bytesPerSecond })
  t.teardown(() => link.stop())
  const config = { 'advertised.listeners': `PLAINTEXT://127.0.0.1:${link.port}` }
  return { ...(await brokerFor(t, { a: 1 }, { port, config })), link }
}

t.test('produce writes over a link on which a large batch outlasts the time limit', async (t) => {
  const { run, stored } = await behindLink(t, 200_000)
  const lines = numbered(5000, 100)
  t.match(await run('produce a --acks 1 --timeout 1s', lines.join('\n')), { code: 0, stderr: /^$/ })
  t.ok((await stored()).join() === lines.join())
})

t.test('produce goes on when a fast link becomes slow', async (t) => {
  const { broker, link, run, stored } = await behindLink(t, 1e12)
  const lines = numbered(25_000, 100)
  async function* input() {
    yield Buffer.from(`${lines.slice(0, 20_000).join('\n')}\n`)
    await broker.waitForMessages('a', 20_000)
    link.bytesPerSecond = 200_000
    yield Buffer.from(lines.slice(20_000).join('\n'))
  }
  t.match(await run('produce a --acks 1 --timeout 1s', Readable.from(input())), { code: 0 })
  t.ok((await stored()).join() === lines.join())
})

t.test('consume reads a response that outlasts the time limit', async (t) => {
  const { broker, run } = await behindLink(t, 200_000)
  await broker.produce('a', numbered(4000, 100))
  const { code, stdout } = await run('consume a --exit --timeout 1s')
  t.same([code, stdout.length], [0, 4000 * 101])
})

t.test('on a fast link, requests soon become large', async (t) => {
  const { faults, run } = await brokerFor(t, { a: 1 })
  const requests = faults.delay('Produce', 1)
  t.match(await run('produce a', numbered(50_000, 100).join('\n')), { code: 0 })
  t.ok(requests.hits < 30, `${requests.hits} requests for 5 MB`)
})

t.test('a broker that answers nothing ends produce, although acks=0 waits long for a throttle', async (t) => {
  const { faults, run } = await brokerFor(t, { a: 1 })
  const stalled = faults.delay('Produce', 600_000)
  const result = run('produce a --acks 0 --timeout 1s', 'x')
  await stalled.hit()
  faults.delay('Metadata', 600_000)
  t.match(await result, { code: 1, stderr: /1 record may or may not be stored/ })
})

for (const limit of [300_000, 100_000, 1000])
  t.test(`after a change of leader, batches are still cut to a limit of ${limit} bytes`, async (t) => {
    const { faults, run, stored } = await brokerFor(t, { a: { config: { 'max.message.bytes': limit } } })
    // With --json the records are held, so the first batch is a full one.
    const lines = numbered(10_000, 50)
    faults.error('Produce', 'NOT_LEADER_OR_FOLLOWER', { times: 1 })
    t.match(await run('produce a --json', lines.map((value) => JSON.stringify({ value })).join('\n')), { code: 0 })
    t.ok((await stored()).join() === lines.join())
  })

t.test('a batch that is stored already is not stored again in parts', async (t) => {
  const { faults, run, stored } = await brokerFor(t, { a: 1 })
  const lost = faults.disconnect('Produce', { handled: true, times: 1 })
  const result = run('produce a', '1\n2\n3\n4')
  await lost.hit()
  faults.error('Produce', 'MESSAGE_TOO_LARGE', { times: 1 })
  const { code, stderr } = await result
  t.ok(code === 0 || /Perhaps stored: lines 1 to 4/.test(stderr), stderr)
  t.same(await stored(), numbered(4))
})

t.test('with acks=0, all lines are stored under a quota whose throttle outlasts the time limit', async (t) => {
  const config = { 'quota.window.num': 2 }
  const { run, stored } = await brokerFor(t, { a: 1 }, { config })
  t.match(await run('quotas set --client-id odradek-cli producer_byte_rate=100000'), { code: 0 })
  const lines = numbered(3500, 100)
  t.match(await run('produce a --acks 0 --timeout 500', lines.join('\n')), { code: 0, stderr: /^$/ })
  t.ok((await stored()).join() === lines.join())
})

t.test(
  'with acks=0 and no right to read the limit, requests are large, and no line is lost to a small limit',
  async (t) => {
    const { broker, faults, run } = await brokerFor(t, { a: 1, small: { config: { 'max.message.bytes': 1000 } } })
    faults.error('DescribeConfigs', 'TOPIC_AUTHORIZATION_FAILED')
    const requests = faults.delay('Produce', 1, { topic: 'a' })
    t.match(await run('produce a --acks 0', numbered(50_000, 100).join('\n')), { code: 0 })
    t.ok(requests.hits < 30, `${requests.hits} requests for 5 MB`)
    const lines = numbered(500, 100)
    t.match(await run('produce small --acks 0', lines.join('\n')), { code: 0, stderr: /^$/ })
    t.same(
      (await broker.messages('small')).map(({ value }) => value),
      lines,
    )
  },
)
