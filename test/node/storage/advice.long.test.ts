import { readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand, wordsOf } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { until } from '../../until.ts'
import { ROOT, run } from '../broker-process.ts'

const home = temporaryDir()
const topics = { orders: { config: { 'internal.segment.bytes': '100' } } }

/** Returns the options of a stopped broker or cluster that has the records a, b and c, each in its own segment. */
async function filled(name: string, start: typeof startBroker | typeof startCluster) {
  const options = { dataDir: join(home, `with ${name}`), profile: 'production', topics } as const
  await using first = await start(options)
  for (const value of ['a', 'b', 'c']) await first.produce('orders', [value])
  return options
}

/** Runs the command that a message quotes, as it is printed and then with --execute. */
async function follow(t: Test, message: string): Promise<void> {
  const [, command = ''] = /"odradek (storage .*?)"/.exec(message) ?? []
  const args = wordsOf(command)
  t.match(await runCommand(args), { code: 0 }, command)
  if (args[1] !== 'format' && !args.includes('--execute'))
    t.match(await runCommand([...args, '--execute']), { code: 0 })
}

const refusalOf = (starting: Promise<unknown>): Promise<string> => starting.then(() => 'started', String)

t.test('the advice for a metadata log that is cut short works', async (t) => {
  const options = await filled('cut metadata', startBroker)
  await (await startBroker(options)).stop()
  const segment = join(options.dataDir, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
  truncateSync(segment, statSync(segment).size - 1)
  await follow(t, await refusalOf(startBroker(options)))
  await using broker = await startBroker(options)
  t.equal((await broker.waitForMessages('orders', 3)).length, 3)
})

t.test('without any metadata, the advice is to restore or remove the directory', async (t) => {
  const options = await filled('no metadata', startBroker)
  rmSync(join(options.dataDir, '__cluster_metadata-0'), { recursive: true })
  t.match(await refusalOf(startBroker(options)), /from a backup\. Removing .*with no metadata gives a fresh broker/)
})

t.test('the advice for a local cluster that has lost two nodes works', async (t) => {
  const options = await filled('lost nodes', startCluster)
  for (const name of ['node-1', 'node-3']) rmSync(join(options.dataDir, name), { recursive: true })
  const refusal = await refusalOf(startCluster(options))
  t.strictSame(readdirSync(options.dataDir), ['node-2'])
  await follow(t, refusal)
  await using cluster = await startCluster(options)
  t.equal((await cluster.waitForMessages('orders', 3)).length, 3)
})

t.test('the advice for a segment that all replicas lack works', async (t) => {
  const options = await filled('lost segment', startCluster)
  for (const id of [1, 2, 3]) rmSync(join(options.dataDir, `node-${id}`, 'orders-0', `${'1'.padStart(20, '0')}.log`))
  const damaged = await startCluster(options)
  t.match(await run(['scrub', '-b', damaged.bootstrapServers]), { code: 2 })
  const { advice } = await until(async () => (await damaged.findings()).find(({ kind }) => kind === 'log-damaged'))
  await damaged.stop()
  t.match(await runCommand(['storage', 'accept-loss', '-d', options.dataDir]), { code: 0, stdout: /offsets 1 to 1/ })
  await follow(t, advice)
  await using cluster = await startCluster(options)
  const read = await until(() => cluster.messages('orders').catch(() => undefined))
  t.match(read, [{ value: 'a' }, { value: 'c' }])
})

t.test('the advice for compacted logs that each lack another segment works, and loses no record', async (t) => {
  const config = { 'internal.segment.bytes': '100', 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }
  const dataDir = join(home, 'compacted')
  const options = { dataDir, profile: 'production', topics: { prices: { partitions: 1, config } } } as const
  const segment = (id: number, offset: number) =>
    join(dataDir, `node-${id}`, 'prices-0', `${String(offset).padStart(20, '0')}.log`)
  {
    await using first = await startCluster({ ...options, config: { 'log.cleaner.backoff.ms': '50' } })
    for (const key of 'abcdkkyz') await first.produce('prices', [{ key, value: key }])
    await until(() => [1, 2, 3].every((id) => !statSync(segment(id, 4), { throwIfNoEntry: false })?.size))
  }
  for (const id of [1, 2, 3]) truncateSync(segment(id, id - 1), 30)
  await using cluster = await startCluster(options)
  const scrub = () => run(['scrub', '-b', cluster.bootstrapServers])
  const { stdout } = await until(async () => {
    const result = await scrub()
    return result.stdout.match(/deleted keys may return/g)?.length === 3 && result
  })
  const args = wordsOf(/"odradek (storage .*?)"/.exec(stdout)![1]!)
  t.match(await runCommand(args.slice(0, -1)), {
    code: 0,
    stdout: /deleted keys and aborted records may return.*--execute/s,
  })
  t.match(await runCommand(args), { code: 0 })
  await until(async () => (await scrub()).code === 0)
  t.equal((await cluster.messages('prices')).map(({ key }) => key).join(''), 'abcdkyz')
})

t.test('the advice for a new, empty log directory works', async (t) => {
  const { dataDir, ...options } = await filled('new dir', startBroker)
  const config = { 'log.dirs': `${dataDir},${dataDir}-2` }
  await follow(t, await refusalOf(startBroker({ ...options, config })))
  await using broker = await startBroker({ ...options, config })
  t.equal((await broker.messages('orders')).length, 3)
})

t.test('every option in a command that a message advises exists', async (t) => {
  const files = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  )
  const source = files.map((name) => readFileSync(join(ROOT, 'src', name), 'utf8')).join('\n')
  const commands = [
    ...source.replace(/\$\{.*?\}/g, 'X').matchAll(/odradek ((?:[a-z][a-z-]* ){1,3})(?:[X:]+ )?(--[^"`'\n,;]*)/g),
  ]
  t.ok(commands.length > 10)
  for (const [command, words, rest] of commands) {
    const options = rest!.split(/ -- |\. /)[0]!.match(/--[a-z-]+/g) ?? []
    // The last option keeps the command from running.
    const { stderr } = await runCommand([...wordsOf(words!), ...options.map((name) => `${name}=1`), '--none'])
    t.match(stderr, /^odradek: (Unknown option: --none\.|Missing)/, command)
  }
})
