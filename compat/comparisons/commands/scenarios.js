// Each scenario runs once for each driver, on a topic and in a group with the driver's name.
import assert from 'node:assert/strict'
import { constants } from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import { startBroker, startCluster } from '../../../src/index.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { freePortRow } from '../../../test/ports.ts'
import { TcpProxy } from '../../../test/tcp-proxy.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { ours } from '../tools/tools.js'
import { DRIVERS } from './drivers.js'

const topicsWith = (settings) => Object.fromEntries(DRIVERS.map(({ name }) => [name, settings]))
const started = (settings, options) => startBroker({ topics: topicsWith(settings), logLevel: 'error', ...options })
const numbered = (count, width = 1) => Array.from({ length: count }, (_, at) => `${at + 1}`.padEnd(width, '.'))
const textOf = (lines) => `${lines.join('\n')}\n`
const inOrder = (lines) => lines.toSorted((one, other) => Number.parseInt(one, 10) - Number.parseInt(other, 10))
const printed = ({ stdout }) => stdout.split('\n').slice(0, -1)

/** Gives a program its input, and resolves with its exit code as a shell reports it. */
async function ended(program, input) {
  if (input) program.child.stdin.end(textOf(input))
  const { code, signal } = await program.exited
  return code ?? 128 + constants.signals[signal]
}

/** Runs `use` for all drivers at once. All must have the same result, which must include `expected`. */
async function compare(broker, expected, use) {
  const programs = []
  const command = async (...words) => (await ours([...words, '-b', broker.bootstrapServers], '')).stdout
  const results = DRIVERS.map(({ name, produce, consume }) => {
    const start = (begin) => (options) => {
      programs.push(begin({ servers: broker.bootstrapServers, topic: name, ...options }))
      return programs.at(-1)
    }
    const stored = async () => (await broker.messages(name)).map(({ value }) => value)
    const group = async () => JSON.parse(await command('groups', 'describe', name, '--json'))[0]
    const committed = async () => (await group()).partitions.map(({ currentOffset }) => currentOffset)
    return use({ name, produce: start(produce), consume: start(consume), stored, group, committed, command })
  })
  try {
    const all = await Promise.all(results)
    const wanted = { ...all[0], ...expected }
    const brief = (value) => `${JSON.stringify(value).slice(0, 200)} (${value.length ?? 1} in all)`
    const differences = all.flatMap((result, at) =>
      Object.keys(wanted)
        .filter((key) => !isDeepStrictEqual(result[key], wanted[key]))
        .map((key) => `${DRIVERS[at].name}: ${key} is ${brief(result[key])}, and not ${brief(wanted[key])}`),
    )
    assert(differences.length === 0, [...differences, ...programs.map(({ stderr }) => stderr.slice(0, 500))].join('\n'))
  } finally {
    await Promise.all(programs.map((program) => program.kill()))
  }
}

for (const [bytesPerSecond, timeoutMs] of [
  [87_000, 5000],
  [15_000, undefined],
])
  scenario(`a slow link of ${bytesPerSecond / 1000} kB/s`, async () => {
    const port = await freePortRow(1)
    const link = Object.assign(await new TcpProxy(0, port).start(), { bytesPerSecond })
    await using broker = await started(1, {
      port,
      config: { 'advertised.listeners': `PLAINTEXT://127.0.0.1:${link.port}` },
    })
    const lines = numbered(6000, 100)
    await compare(broker, { code: 0, stored: lines, printed: lines }, async ({ produce, consume, stored }) => {
      const code = await ended(produce({ timeoutMs }), lines)
      if (code !== 0) return { code, stored: await stored(), printed: [] }
      // The Java client gives a whole response the time limit, so it must ask for little.
      const properties = { 'max.partition.fetch.bytes': 100_000 }
      const consumer = consume({ fromBeginning: true, count: lines.length, timeoutMs, properties })
      await ended(consumer)
      return { code, stored: await stored(), printed: printed(consumer) }
    }).finally(() => link.stop())
  })

for (const acks of ['0', 'all'])
  scenario(`a quota, with acks=${acks}`, async () => {
    await using broker = await started(1)
    const lines = numbered(90_000, 30)
    await compare(broker, { code: 0, stored: lines }, async ({ name, produce, stored, command }) => {
      await command('quotas', 'set', '--client-id', name, 'producer_byte_rate=218000')
      // With acks=0 the Java client hears of no throttle either, and needs the longer time limit.
      const timeoutMs = name === 'apache' ? 60_000 : 4000
      const code = await ended(produce({ acks, timeoutMs, properties: { 'client.id': name } }), lines)
      if (code === 0) await broker.waitForMessages(name, lines.length, { timeoutMs: 60_000 })
      return { code, stored: await stored() }
    })
  })

scenario('a small message limit, and a change of leader', async () => {
  await using broker = await started({ config: { 'max.message.bytes': 100_000 } })
  const lines = numbered(10_000, 50)
  await compare(broker, { stored: lines }, async ({ name, produce, stored }) => {
    broker.faults.error('Produce', 'NOT_LEADER_OR_FOLLOWER', { topic: name, times: 1 })
    await ended(produce(), lines.toSpliced(5000, 0, 'x'.repeat(200_000)))
    return { stored: await stored() }
  })
})

for (const limit of [undefined, 8_000_000])
  scenario(`a line of 2 MB, and ${limit ? 'a large' : 'the default'} message limit`, async () => {
    await using broker = await started({ partitions: 3, config: limit ? { 'max.message.bytes': limit } : {} })
    const lines = numbered(20).with(13, '14'.padEnd(2_000_000, '.'))
    await compare(broker, { stored: limit ? lines : lines.toSpliced(13, 1) }, async ({ name, produce, stored }) => {
      const keyed = lines.map((line, at) => `key-${at}\t${line}`)
      await ended(produce({ keyed: true, properties: limit && { 'max.request.size': limit } }), keyed)
      const places = (await broker.messages(name)).map(({ key, partition, offset }) => `${key} ${partition} ${offset}`)
      return { stored: inOrder(await stored()), places: places.sort() }
    })
  })

scenario('a dead leader', async () => {
  await using cluster = await startCluster({ topics: topicsWith({ replicationFactor: 3 }), logLevel: 'error' })
  for (const { name } of DRIVERS) await cluster.moveLeader(name, 0, 2)
  const lines = numbered(4000, 100)
  const halfway = Promise.all(DRIVERS.map(({ name }) => cluster.waitForMessages(name, 2000, { timeoutMs: 60_000 })))
  const killed = halfway.then(() => cluster.node(2).kill())
  const expected = { codes: [0, 0], stored: lines, printed: lines, committed: [4000] }
  await compare(cluster, expected, async ({ name, produce, consume, stored, committed }) => {
    const [producer, consumer] = [produce(), consume({ group: name, fromBeginning: true, count: lines.length })]
    producer.child.stdin.write(textOf(lines.slice(0, 2000)))
    await killed
    const codes = [await ended(producer, lines.slice(2000)), await ended(consumer)]
    return { codes, stored: await stored(), printed: printed(consumer), committed: await committed() }
  })
})

scenario('a partition without a leader', async () => {
  const topics = topicsWith({ partitions: 3, replicationFactor: 1 })
  await using cluster = await startCluster({ topics, logLevel: 'error' })
  await cluster.node(3).stop()
  const lines = numbered(1000, 100)
  await compare(cluster, { code: 0, printed: lines }, async ({ produce, consume }) => {
    const servers = cluster.node(1).bootstrapServers
    const code = await ended(produce({ servers }), lines)
    const consumer = consume({ servers, fromBeginning: true, count: lines.length })
    await ended(consumer)
    return { code, printed: inOrder(printed(consumer)) }
  })
})

scenario('the second run of a group, after a signal', async () => {
  await using broker = await started(3)
  const write = (topic, values) =>
    broker.produce(
      topic,
      values.map((value, partition) => ({ partition, value })),
    )
  const expected = { code: 143, first: [1, 0, 0], printed: numbered(3), second: [2, 1, 1] }
  await compare(broker, expected, async ({ name, consume, committed }) => {
    await write(name, ['old'])
    const fetched = broker.faults.delay('Fetch', 1, { topic: name }).hit(1, { timeoutMs: 60_000 })
    const idle = consume({ group: name })
    await fetched
    idle.signal('SIGTERM')
    const [code, first] = [await ended(idle), await committed()]
    if (first.length < 3) return { code, first, printed: [], second: [] }
    await write(name, numbered(3))
    const next = consume({ group: name, count: 3 })
    await ended(next)
    return { code, first, printed: inOrder(printed(next)), second: await committed() }
  })
})

for (const signal of ['SIGINT', 'SIGTERM'])
  scenario(`a producer gets ${signal}`, async () => {
    await using broker = await started(1)
    await compare(
      broker,
      { code: 128 + constants.signals[signal], stored: numbered(3) },
      async ({ produce, stored }) => {
        const producer = produce({ lingerMs: 60_000, properties: { 'max.request.size': 1000 } })
        // The complaint about the last line shows that the others have been read.
        producer.child.stdin.write(textOf([...numbered(3), 'x'.repeat(2000)]))
        await producer.waitFor('a complaint', ({ stderr }) => stderr.includes('max.request.size'))
        producer.signal(signal)
        return { code: await ended(producer), stored: await stored() }
      },
    )
  })

/** Starts a member that commits nothing. */
function cooperativeKcat({ bootstrapServers }, name) {
  const settings = [
    'partition.assignment.strategy=cooperative-sticky',
    'auto.offset.reset=earliest',
    'enable.auto.offset.store=false',
  ]
  return new Program({
    command: ['kcat', '-uq', '-b', bootstrapServers, ...settings.flatMap((one) => ['-X', one]), '-G', name, name],
  })
}

for (const isFirst of [false, true])
  scenario(`a cooperative group, which kcat joins ${isFirst ? 'first' : 'second'}`, async () => {
    await using broker = await started(4)
    await compare(broker, { shares: [2, 2], printed: numbered(4) }, async ({ name, consume, group }) => {
      const starts = [() => cooperativeKcat(broker, name), () => consume({ group: name, fromBeginning: true })]
      const members = []
      try {
        for (const start of isFirst ? starts : starts.toReversed()) {
          members.push(start())
          await eventually('all partitions are shared', async () => {
            const owners = (await group()).partitions.flatMap(({ consumerId }) => consumerId ?? [])
            return owners.length === 4 && new Set(owners).size === members.length
          })
        }
        await broker.produce(
          name,
          numbered(4).map((value, partition) => ({ partition, value })),
        )
        await eventually('all records are printed', () => members.flatMap(printed).length >= 4)
        return { shares: members.map((one) => printed(one).length), printed: inOrder(members.flatMap(printed)) }
      } finally {
        await Promise.all(members.map((member) => member.kill()))
      }
    })
  })

scenario('consume --exit waits for its share of a cooperative group', async () => {
  await using broker = await startBroker({ topics: { a: 4 }, logLevel: 'error' })
  await broker.produce(
    'a',
    numbered(4).map((value, partition) => ({ partition, value })),
  )
  const kcat = cooperativeKcat(broker, 'a')
  try {
    await kcat.waitFor('four records', () => printed(kcat).length === 4)
    const result = await ours(['consume', 'a', '--group', 'a', '--exit', '-b', broker.bootstrapServers], '')
    assert.deepEqual([result.code, printed(result).length], [0, 2], result.stderr)
  } finally {
    await kcat.kill()
  }
})

await run('commands', { ownNodes: true, deadlineMs: 180_000 })
