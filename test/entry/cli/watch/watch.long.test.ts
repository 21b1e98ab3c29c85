import t from 'tap'
import { startCluster } from '../../../../src/index.ts'
import { clientOf, start } from '../../../tools/controls/setup.ts'
import { consume } from '../../../tools/findings/setup.ts'
import { until } from '../../../until.ts'
import { follow, look } from './setup.ts'

t.test('watch prints the past, filtered by topic, group and client', async (t) => {
  const { broker } = await start(t, { orders: 1, other: 1 })
  await broker.produce('orders', [{ value: 'a' }])
  await broker.produce('other', [{ value: 'b' }])
  await consume(t, clientOf(broker, 'billing-app'), 'orders')
  await broker.waitForNoLag('billing')
  const past = (...args: string[]) => look(broker, 'watch', '--exit', ...args)
  const ofGroup = [
    'billing: client billing-app joined, and got orders-0',
    'billing began orders-0 at 0, the start, since it has no commit',
    'billing received orders-0, offset 0',
    'billing committed orders-0 at 1',
  ]
  t.same((await past('--group', 'billing')).lines, ofGroup)
  t.same((await past('--group', 'billing', '--last', '1')).lines, ofGroup.slice(-1))
  t.same((await past('--topic', 'other', '--client', 'odradek')).lines, ['odradek wrote 1 record to other-0, offset 0'])
  t.same((await past('other', '--kind', 'wrote')).lines, ['odradek wrote 1 record to other-0, offset 0'])
  t.same((await past('--group', 'billing', '--kind', 'changes')).lines, ofGroup.slice(0, 2))
  t.same((await past('--group', 'billing', '--kind', 'traffic', '--kind', 'began')).lines, ofGroup.slice(1))
  t.match(await past('--kind', 'typo'), { code: 1, stderr: /wrote/ })
  t.match(await past('--topic', 'typo'), { code: 0, stdout: /^$/, stderr: 'there is no topic typo at present' })
  t.match((await past('--tools')).stdout, /odradek-doctor connected/)
  t.match(await past('--last', '-1'), { code: 1, stderr: /--last must be at least 0/ })
  t.same(
    (await past('--json', '--topic', 'orders')).lines.map((line) => JSON.parse(line)),
    JSON.parse(JSON.stringify(await broker.activity.events({ topic: 'orders' }))),
  )
})

t.test('watch folds steady traffic, unless it is to print all', async (t) => {
  const { broker } = await start(t, { orders: 6 })
  await broker.produce(
    'orders',
    [0, 1, 2, 3, 4, 5].map((partition) => ({ value: 'v', partition })),
  )
  const [folded, all] = [follow(t, broker), follow(t, broker, '--all')]
  await folded.sees(': odradek wrote 4 records')
  for (const partition of [0, 1, 2, 3, 4, 5]) await all.sees(`to orders-${partition}`)
  t.equal(folded.program.stdout.match(/wrote/g)?.length, 3)
})

t.test('client ids, keys and values stay text, and only their start is shown', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  const hostile = 'a\u001b[2J\n\u009b\u202e'
  const producer = clientOf(broker, hostile).producer()
  t.teardown(() => producer.disconnect())
  await producer.connect()
  const messages = [
    { key: hostile, value: null },
    { key: null, value: `x${'€'.repeat(1000)}` },
    { key: Buffer.from([0, 0, 0, 7]), value: Buffer.from([255, 0, 1]) },
    ...Array.from({ length: 9 }, () => ({ key: 'k', value: '' })),
  ]
  await producer.send({ topic: 'orders', messages })
  const run = (...args: string[]) => look(broker, 'watch', '--exit', '--records', '--client', hostile, ...args)
  const escaped = String.raw`a\u001b[2J\u000a\u009b\u202e`
  const { lines } = await run('--topic', 'orders')
  t.same(
    [...lines.slice(0, 5), ...lines.slice(11)],
    [
      `${escaped} wrote 12 records to orders-0, offsets 0 to 11`,
      `  0  ${escaped}  (no value)`,
      `  1  (no key)  x${'€'.repeat(79)}...`,
      '  2  7  (3 bytes: ff 00 01)',
      '  3  k  (empty value)',
      '  and 2 more',
    ],
  )
  const { stdout } = await run('--topic', 'orders', '--json')
  t.same(JSON.parse(stdout).records.slice(0, 3), [
    { offset: 0, key: hostile, value: null, isCut: false },
    { offset: 1, key: null, value: `x${'€'.repeat(99)}`, isCut: true },
    { offset: 2, key: '\0\0\0\u0007', value: '/wAB', valueEncoding: 'base64', isCut: false },
  ])
  const traces = [await look(broker, 'trace', hostile), await look(broker, 'trace', hostile, '--json')]
  for (const text of [stdout, ...traces.map((one) => one.stdout)])
    t.match(text, /^[^\p{Cc}\u202e]*\\u202e[^\p{Cc}\u202e]*\n$/u)

  await look(broker, 'topics', 'delete', 'orders')
  await look(broker, 'topics', 'create', 'orders')
  await broker.produce('orders', [{ value: 'of the new topic' }])
  t.same((await run('--topic', 'orders')).lines.slice(1), ['  the topic has been deleted since'])
})

t.test('watch follows a broker that restarts as a new cluster, and ends when its pipe closes', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  const { port } = broker
  const { program, sees } = follow(t, broker, '--records')
  await broker.produce('orders', [{ key: 'first', value: 'v' }])
  await sees('first  v')
  await broker.stop()
  await sees('the events of broker 1 are missing')
  const { broker: next } = await start(t, { orders: 1 }, { port })
  await sees('the journal of broker 1 begins again')
  await next.produce('orders', [{ key: 'second', value: 'v' }])
  await sees('second  v')
  t.equal(program.stdout.match(/wrote/g)?.length, 2)
  program.child.stdout!.destroy()
  await until(async () => (await next.produce('orders', [{ value: 'v' }])) && program.exit)
  t.same({ ...program.exit, stderr: program.stderr }, { code: 0, signal: null, stderr: '' })
})

t.test('watch, trace and a test see a cluster through the kill and the restart of a leader', async (t) => {
  const cluster = await startCluster({ topics: { orders: 1 } })
  t.teardown(() => cluster.stop())
  const { leader } = await cluster.waitForPartition('orders', 0)
  const node = cluster.node(leader)
  const { sees } = follow(t, { bootstrapServers: node.bootstrapServers! })
  const producer = clientOf(cluster, 'shop').producer({ idempotent: true, maxInFlightRequests: 1 })
  t.teardown(() => producer.disconnect())
  await producer.connect()
  const send = () => producer.send({ topic: 'orders', messages: [{ key: 'k', value: 'v' }] })
  await send()
  await sees('shop wrote 1 record to orders-0, offset 0')
  await node.kill()
  await sees(`the events of broker ${leader} are missing`)
  await sees(`leads orders-0 in place of broker ${leader}`)
  await send()
  await sees('shop wrote 1 record to orders-0, offset 1')
  t.match(await look(cluster, 'trace', 'k'), {
    lines: [/offset 0 {2}from shop/, /offset 1 {2}from shop/],
    stderr: `The events of broker ${leader} are missing`,
  })
  t.match(await look(cluster, 'watch', '--exit'), { code: 3 })

  const writes = async () => (await cluster.activity.events({ kind: 'wrote' })).map(({ start }) => start)
  t.same(await writes(), [0, 1])
  await node.start()
  await sees(`the journal of broker ${leader} begins again`)
  t.same(await writes(), [0, 1], 'the test keeps the events of the former run')
  await node.kill()
  await cluster.reset()
  t.same(await writes(), [])
})
