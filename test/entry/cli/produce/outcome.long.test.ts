// Which lines the two producers store, where, and what they say about the others.
import { execFileSync } from 'node:child_process'
import { open } from 'node:fs/promises'
import { PassThrough } from 'node:stream'
import t from 'tap'
import { startCluster } from '../../../../src/entry/library/start-cluster.ts'
import { Program } from '../../../node/broker-process.ts'
import { runCommand } from '../command.ts'
import { brokerFor, numbered, propertiesFile } from '../setup.ts'

const CONSOLE = 'kafka-console-producer --topic a'
const sorted = (values: readonly (string | null)[]) =>
  values.map((one) => Number.parseInt(one!, 10)).sort((a, b) => a - b)

for (const [command, signal] of [
  ['produce a -K :', 'SIGINT'],
  [`${CONSOLE} --timeout 600000`, 'SIGTERM'],
] as const) {
  t.test(`${command} stores the whole lines that it has read before ${signal}`, async (t) => {
    const { faults, argsOf, stored } = await brokerFor(t, { a: 1 })
    const asked = faults.delay('Metadata', 1, { topic: 'a' })
    const program = new Program({ args: argsOf(command) })
    t.teardown(() => program.kill())
    program.child.stdin!.write('1\n2\n3\nhalf a li')
    // Each of these happens when the first line has been read.
    await (command.startsWith('produce') ? program.waitFor('a warning', ({ stderr }) => stderr || null) : asked.hit())
    program.signal(signal)
    t.match(await program.exited, { signal })
    t.same(await stored(), ['1', '2', '3'])
    t.match(program.stderr, /the last line is left out.*Stored: lines 1 to 3\./s)
  })
}

t.test('a signal ends the wait for a named pipe, and the files before it are stored', async (t) => {
  const { argsOf, stored } = await brokerFor(t, { a: 1 })
  const dir = t.testdir({ first: '1' })
  execFileSync('mkfifo', [`${dir}/pipe`])
  const program = new Program({ args: [...argsOf('produce a'), '--file', `${dir}/first`, '--file', `${dir}/pipe`] })
  t.teardown(() => program.kill())
  // This waits until the command opens the other end.
  await using _ = await open(`${dir}/pipe`, 'w')
  program.signal('SIGTERM')
  t.match(await program.exited, { signal: 'SIGTERM' })
  t.same(await stored(), ['1'])
})

t.test('a second signal ends a producer that waits, with a true count', async (t) => {
  const { broker, faults, argsOf } = await brokerFor(t, { a: 1 })
  const program = new Program({ args: argsOf(`${CONSOLE} --timeout 0`) })
  t.teardown(() => program.kill())
  program.child.stdin!.write('1\n')
  await broker.waitForMessages('a', 1)
  const held = faults.delay('Produce', 600_000)
  program.child.stdin!.write('2\n3\n')
  await held.hit()
  program.signal('SIGINT')
  program.signal('SIGTERM')
  t.ok((await program.exited).signal)
  t.match(program.stderr, /error: 1\.\nStored: line 1\.\nPerhaps stored: lines 2 to 3\./)
})

t.test('a failure ends a producer whose input stays open', async (t) => {
  const { faults, run } = await brokerFor(t, { a: 1 })
  faults.error('Produce', 'TOPIC_AUTHORIZATION_FAILED')
  const input = new PassThrough()
  input.write('1\n')
  t.match(await run(`${CONSOLE} --timeout 0`, input), { code: 1, stderr: /TOPIC_AUTHORIZATION_FAILED/ })
})

for (const command of ['produce a', 'produce a --acks 1', CONSOLE])
  t.test(`${command} names a line that is too large, and stores all others`, async (t) => {
    const { run, stored } = await brokerFor(t, { a: 3 })
    const lines = numbered(20).with(13, '14'.padEnd(2_000_000))
    const { code, stderr } = await run(command, lines.join('\n'))
    t.equal(code, 1)
    t.match(stderr, /Cannot store line 14\. It takes 2,000,07\d bytes\. .* of topic a, which is 1,048,588\./)
    t.match(stderr, /Stored: lines 1 to 20, except line 14\.\n$/)
    t.same(sorted(await stored()), sorted(lines.toSpliced(13, 1)))
  })

t.test('the batches in flight behind refused lines are stored once and in order, also after a retry', async (t) => {
  const { faults, run, stored } = await brokerFor(t, { a: { config: { 'max.message.bytes': 20_000 } } })
  faults.error('Produce', 'NOT_LEADER_OR_FOLLOWER', { times: 2 })
  const lines = numbered(5000, 100).map((line, at) => (at % 700 === 0 ? line.padEnd(30_000) : line))
  t.match(await run('produce a', lines.join('\n')), { code: 1, stderr: /except lines 1, 701, .*, 4901\.\n$/ })
  t.ok((await stored()).join() === lines.filter(({ length }) => length === 100).join())
})

t.test('a large line is stored if the topic takes it, unless max.request.size forbids it', async (t) => {
  const { run, stored } = await brokerFor(t, { a: { config: { 'max.message.bytes': 8_000_000 } } })
  const input = `1\n${'2'.padEnd(2_000_000)}\n3`
  t.match(await run('produce a', input), { code: 0, stderr: /^$/ })
  t.match(await run(`${CONSOLE} --command-property max.request.size=100000`, input), {
    code: 1,
    stderr: /line 2\. .*max.request.size, which is 100,000/,
  })
  t.same(sorted(await stored()), [1, 1, 2, 3, 3])
})

t.test('after an invalid record the console producer goes on, and produce ends', async (t) => {
  const { run, stored } = await brokerFor(t, { a: { config: { 'cleanup.policy': 'compact' } } })
  const reader = '--reader-property parse.key=true --reader-property ignore.error=true'
  const input = 'a\t1\n2\nc\t3\n'
  const refusal = /Cannot store line 2\. .*INVALID_RECORD/
  t.match(await run('produce a -K \\t', input), { code: 1, stderr: refusal })
  t.same(await stored(), [])
  t.match(await run(`${CONSOLE} ${reader}`, input), { code: 1, stderr: refusal })
  t.same(await stored(), ['1', '3'])
})

t.test('short runs of produce are spread over the partitions, and a key keeps its partition', async (t) => {
  const { broker, run } = await brokerFor(t, { a: 6, keyed: 6 })
  for (let round = 0; round < 12; round++) for (const line of ['produce a', 'produce keyed -k 1']) await run(line, 'x')
  const partitionsOf = async (topic: string) => new Set((await broker.messages(topic)).map((one) => one.partition)).size
  t.ok((await partitionsOf('a')) > 1)
  t.equal(await partitionsOf('keyed'), 1)
})

t.test('the console producer changes the partition after a batch of bytes, and not after a pause', async (t) => {
  const { broker, run } = await brokerFor(t, { a: 6, long: 6 })
  await run(`${CONSOLE} --sync`, numbered(6).join('\n'))
  t.equal(new Set((await broker.messages('a')).map((one) => one.partition)).size, 1)
  await run('kafka-console-producer --topic long', numbered(1500, 100).join('\n'))
  t.equal(new Set((await broker.messages('long')).map((one) => one.partition)).size, 6)
})

t.test('producers and consumers use the partitions that have a leader', async (t) => {
  await using cluster = await startCluster({
    topics: { a: { partitions: 3, replicationFactor: 1 } },
    logLevel: 'error',
  })
  await cluster.node(3).stop()
  const run = (line: string, input?: string) =>
    runCommand([...line.split(' '), '-b', cluster.node(1).bootstrapServers], input)
  t.match(await run('produce a --timeout 2s', numbered(9).join('\n')), { code: 0 })
  t.match(await run('consume a --from-beginning -n 9 --timeout 2s'), { code: 0, stdout: /^(\d\n){9}$/ })
  t.match(await run('consume a --exit --timeout 500'), { code: 1, stderr: /LEADER_NOT_AVAILABLE/ })
})

t.test('client properties are honoured or refused', async (t) => {
  const { broker, run } = await brokerFor(t, { a: 1 })
  t.test('client.id names the client, and other properties do no harm', async (t) => {
    const file = propertiesFile(t, 'client.id=billing\nacks=all\nlinger.ms=5\ninterceptor.classes=\nkey.serializer=x')
    const counted = ['Produce', 'Fetch'].map((api) => broker.faults.delay(api as 'Fetch', 1, { clientId: 'billing' }))
    t.match(await run(`produce a --command-config ${file}`, 'x'), { code: 0 })
    t.match(await run(`consume a -e --command-config ${file}`), { code: 0, stdout: /^x\n$/ })
    t.ok(counted.every(({ hits }) => hits > 0))
  })
  for (const [property, ...commands] of [
    ['transactional.id=t', 'produce a', CONSOLE],
    ['partitioner.class=com.example.Mine', 'produce a', CONSOLE],
    ['group.instance.id=i', 'consume a -e', 'kafka-console-consumer --topic a --timeout-ms 1'],
    ['group.id=app', 'consume a -e'],
  ])
    t.test(`${property} is refused only by the commands whose result it would change`, async (t) => {
      const config = `--command-config ${propertiesFile(t, property!)}`
      for (const command of commands) t.match(await run(`${command} ${config}`, 'y'), { code: 1, stderr: property })
      t.match(await run(`topics list ${config}`), { code: 0 })
      t.equal((await broker.messages('a')).length, 1)
    })
})
