// A developer's directory is damaged in one way. No reader passes the loss until the developer has accepted it.
import { cpSync, existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { batches } from '../../../protocol/records/batch.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { runCommand, wordsOf } from '../../entry/cli/command.ts'
import { Reader } from '../../released/reader.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { until } from '../../until.ts'
import { run, startBrokerProcess } from '../broker-process.ts'
import { copyRunning, filesIn } from './mishaps.ts'

/** For a sweep, set MISHAPS to the number of directories. */
const RUNS = Number(process.env.MISHAPS ?? 30)
const READ_UNCOMMITTED = 0
const home = temporaryDir()
const config = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }
const topics = { orders: { config: { 'internal.segment.bytes': '400' } }, other: 1 }
const start = (dataDir: string) => startBroker({ dataDir, config, logLevel: 'error' })
type Broker = Awaited<ReturnType<typeof start>>
const WRITTEN = ['plain', 'committed', 'aborted', 'plain', 'aborted', 'committed', 'plain', 'committed', 'aborted'].map(
  (kind, at) => `<${kind} ${at}>`,
)
const COMMITTED = WRITTEN.filter((value) => !value.includes('aborted'))

/** Returns the directories that a stop and a kill leave. */
async function history() {
  const [stopped, killed] = [join(home, 'stopped'), join(home, 'killed')]
  await using broker = await startBroker({ dataDir: stopped, config, topics })
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ transactionalId: 'writer', createPartitioner: () => () => 0 })
  await producer.connect()
  await broker.produce('other', ['untouched'])
  for (const value of WRITTEN) {
    if (value.includes('plain')) await broker.produce('orders', [value])
    else {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'orders', messages: [{ value }] })
      await (value.includes('aborted') ? transaction.abort() : transaction.commit())
      await until(() => broker.activity.transactions()[0]!.state.startsWith('Complete'))
    }
  }
  await producer.disconnect()
  await runCommand([
    'groups',
    'reset-offsets',
    'app',
    '--topic',
    'orders',
    '--to-latest',
    '--execute',
    '-b',
    broker.bootstrapServers,
  ])
  copyRunning(stopped, killed)
  return { stopped, killed }
}

const copies = await history()

const damages = fc.record({
  copy: fc.constantFrom('stopped', 'stopped', 'killed' as const),
  action: fc.constantFrom('flip a bit of', 'flip a bit of', 'cut', 'lose'),
  area: fc.constantFrom(/^orders.*\.log$/, /^orders.*\.log$/, /^orders/, /\.log$/, /./),
  choice: fc.noBias(fc.nat(9999)),
  place: fc.noBias(fc.nat(999_999)),
})

function damage(dir: string, { action, area, choice, place }: Damage): string {
  const files = filesIn(dir).filter((name) => area.test(name) && statSync(join(dir, name)).size > 0)
  const name = files[choice % files.length]!
  const [file, bytes] = [join(dir, name), readFileSync(join(dir, name))]
  const at = place % bytes.length
  if (action === 'lose') rmSync(file)
  else if (action === 'cut') truncateSync(file, at)
  else writeFileSync(file, bytes.fill(bytes[at]! ^ (1 << (choice % 8)), at, at + 1))
  return `${action} ${name} at ${at}`
}
type Damage = typeof damages extends fc.Arbitrary<infer T> ? T : never

/** Returns the values whose batches are unchanged in `dir`. */
function intactIn(dir: string, original: string): string[] {
  return filesIn(original)
    .filter((name) => /^orders.*\.log$/.test(name) && existsSync(join(dir, name)))
    .flatMap((name) => {
      const now = readFileSync(join(dir, name))
      return [...batches(readFileSync(join(original, name)))]
        .filter(({ bytes }) => now.includes(bytes))
        .flatMap(({ bytes }) => bytes.toString('latin1').match(/<\w+ \d+>/g) ?? [])
    })
}

const read = (broker: Broker, isolation?: number): Promise<string[] | undefined> =>
  new Reader(broker.port).records('orders', 0, isolation).then(
    (records) => records.map(({ value }) => String(value)),
    () => undefined,
  )

/** Returns the words of the command that a finding prints, if the broker knows of lost records. */
async function printedCommand(broker: Broker): Promise<string[] | undefined> {
  const advice = (await broker.findings()).map((finding) => finding.advice).join()
  const [, command] = /"odradek (storage accept-loss .*?)"/.exec(advice) ?? []
  return command === undefined ? undefined : wordsOf(command)
}

t.test('no reader passes a loss or gets an aborted record, until the printed command has run', async (t) => {
  t.setTimeout(120_000 + RUNS * 5000)
  const dir = join(home, 'tried')
  let commands = 0
  for (const [round, drawn] of (await fc.sample(damages, { numRuns: RUNS })).entries()) {
    rmSync(dir, { recursive: true, force: true })
    cpSync(copies[drawn.copy], dir, { recursive: true })
    const title = `${drawn.copy}: ${damage(dir, drawn)}`
    const intact = intactIn(dir, copies[drawn.copy])
    let broker = await start(dir)
    t.teardown(() => broker.stop())
    // Without its metadata a topic is gone, and a finding names its records.
    if (!existsSync(join(dir, 'orders-0'))) {
      t.match(JSON.stringify(await broker.findings()), /records-set-aside/, title)
      await broker.stop()
      continue
    }
    await broker.produce('orders', ['<plain 99>'])
    const before = await read(broker)
    await read(broker, READ_UNCOMMITTED)
    const command = await (before === undefined ? until(() => printedCommand(broker)) : printedCommand(broker))
    // No file says where the log of a killed broker has ended.
    const isEndUnknown = drawn.copy === 'killed' && drawn.action !== 'flip a bit of' && command === undefined
    if (before !== undefined && !isEndUnknown) t.strictSame(before, [...COMMITTED, '<plain 99>'], title)
    t.notMatch(before?.join(), /aborted/, title)
    if (command !== undefined) {
      commands++
      await until(() => filesIn(dir).some((name) => name.endsWith('unanswered-replicas')))
      if (round % 2 === 0) await broker.stop()
      t.match(await runCommand(command), { code: 0 }, `${title}; the command`)
      if (round % 2 === 0) broker = await start(dir)
      const plain = (values: string[] = []) => values.filter((value) => value.includes('plain'))
      t.strictSame(plain(await read(broker)), [...plain(intact), '<plain 99>'], `${title}; no transaction stays open`)
    }
    const all = await read(broker, READ_UNCOMMITTED)
    t.strictSame(
      [...intact, '<plain 99>'].filter((value) => !all?.includes(value)),
      [],
      `${title}; intact records`,
    )
    await broker.stop()
  }
  t.ok(commands > 0 && commands < RUNS, `${commands} of ${RUNS} directories have needed the command`)
})

t.test('a transaction whose marker is lost ends as it has ended before', async (t) => {
  const dir = join(home, 'markers')
  const segments = filesIn(copies.stopped).filter((name) => /^orders.*\.log$/.test(name))
  const markers = segments.flatMap((name) =>
    [...batches(readFileSync(join(copies.stopped, name)))]
      .filter(({ isControl }) => isControl)
      .map((batch) => ({ name, batch })),
  )
  t.equal(markers.length, 6)
  for (const [at, { name, batch }] of markers.entries()) {
    rmSync(dir, { recursive: true, force: true })
    cpSync(copies.stopped, dir, { recursive: true })
    const bytes = readFileSync(join(dir, name))
    bytes[batch.end - 3]! ^= 1
    writeFileSync(join(dir, name), bytes)
    let broker = await start(dir)
    t.teardown(() => broker.stop())
    t.equal(await read(broker), undefined)
    await until(() => existsSync(join(dir, 'orders-0', 'unanswered-replicas')))
    const command = (await printedCommand(broker))!
    if (at % 3 > 0) await broker.stop()
    if (at % 3 === 2) broker = await start(dir)
    t.match(await runCommand(command), { code: 0 })
    if (at % 3 === 1) broker = await start(dir)
    t.strictSame(await read(broker), COMMITTED, `the marker at offset ${batch.baseOffset}`)
    await broker.stop()
  }
})

for (const isRunning of [true, false]) {
  t.test(
    `the log prints one command for all lost records, which works ${isRunning ? 'beside' : 'after'} the broker`,
    async (t) => {
      const dir = join(home, `with a blank ${isRunning}`)
      cpSync(copies.stopped, dir, { recursive: true })
      const segments = filesIn(dir).filter((name) => /^(orders|__consumer).*\.log$/.test(name))
      for (const name of [segments[0]!, segments.at(-1)!])
        truncateSync(join(dir, name), statSync(join(dir, name)).size - 1)
      const { program, bootstrap } = await startBrokerProcess({ args: ['-d', dir] })
      const stop = () => {
        program.signal('SIGTERM')
        return program.exited
      }
      t.teardown(() => program.kill())
      const printed = await until(() => {
        const lines = [...(program.stderr + program.stdout).matchAll(/To accept the loss, run: odradek (.*--execute)/g)]
        return lines.length === 2 ? new Set(lines.map(([, command]) => command!)) : undefined
      })
      t.equal(printed.size, 1)
      t.match(await runCommand(['consume', 'other', '--from-beginning', '--exit', '-b', bootstrap]), {
        stdout: 'untouched\n',
      })
      if (!isRunning) await stop()
      t.match(await run(wordsOf([...printed][0]!)), { code: 0, stdout: /are given up\n.*are given up\n/ })
      await stop()
      await using broker = await start(dir)
      await broker.produce('orders', ['<plain 99>'])
      t.strictSame(await read(broker), [...COMMITTED, '<plain 99>'], 'the transaction without its marker is aborted')
      t.equal(await printedCommand(broker), undefined)
    },
  )
}

for (const deleted of [3, 2]) {
  t.test(`a removed partition has lost only what it still had, after the deletion of ${deleted} of 3`, async (t) => {
    const dir = join(home, `deleted ${deleted}`)
    let broker = await start(dir)
    t.teardown(() => broker.stop())
    await broker.produce('orders', ['a', 'b', 'c'])
    const deletion = ['topics', 'truncate', 'orders', '--to-offset', String(deleted)]
    t.match(await runCommand([...deletion, '-b', broker.bootstrapServers]), { code: 0 })
    await broker.stop()
    rmSync(join(dir, 'orders-0'), { recursive: true })
    broker = await start(dir)
    await broker.produce('orders', ['d'])
    if (deleted < 3) {
      t.equal(await read(broker), undefined)
      await until(() => existsSync(join(dir, 'orders-0', 'unanswered-replicas')))
      const command = (await printedCommand(broker))!
      await broker.stop()
      t.match(await runCommand(command), { code: 0, stdout: /offsets 2 to 2 are given up/ })
    } else await broker.stop()
    broker = await start(dir)
    t.equal(await printedCommand(broker), undefined)
    t.match(await broker.messages('orders'), [{ offset: 3, value: 'd' }])
  })
}
