import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { startBrokerProcess } from '../broker-process.ts'
import { intactValues } from './mishaps.ts'

const home = temporaryDir()
const POSIX = { skip: process.platform === 'win32' }
const valuesOf = (topic: string, from: number) => Array.from({ length: 10 }, (_, at) => `<${topic} ${from + at}>`)

/** Returns a repository whose `data` has ten records of `orders`, and is committed. */
async function repository(name: string) {
  const [root, dataDir] = [join(home, name), join(home, name, 'data')]
  mkdirSync(root)
  const settings = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false']
  const git = (...args: string[]) => execFileSync('git', [...settings, ...args], { cwd: root, stdio: 'pipe' })
  writeFileSync(join(root, '.gitignore'), '*.lock\n')
  await write(dataDir, 'orders')
  for (const args of [['init'], ['add', '--force', '.', ':!*.lock'], ['commit', '-m', 'data']]) git(...args)
  return { dataDir, git }
}

async function write(dataDir: string, topic: string): Promise<void> {
  await using broker = await startBroker({ dataDir, topics: { [topic]: 1 } })
  await broker.produce(topic, valuesOf(topic, 0))
}

async function lookAt(dataDir: string, topic: string) {
  await using broker = await startBroker({ dataDir, logLevel: 'error' })
  return { values: (await broker.messages(topic)).map(({ value }) => value), findings: await broker.findings() }
}

async function running(dataDir: string) {
  const { program, bootstrap } = await startBrokerProcess({ args: ['-d', dataDir] })
  const produce = async (from: number) => {
    const { code, stderr } = await runCommand(
      ['produce', 'orders', '-b', bootstrap],
      valuesOf('orders', from).join('\n'),
    )
    if (code !== 0) throw new Error(stderr)
  }
  return { program, produce }
}

t.test('a broker stops when git has replaced its files, and loses nothing', POSIX, async (t) => {
  const { dataDir, git } = await repository('stash')
  const { program, produce } = await running(dataDir)
  await produce(10)
  // A checkpoint that is written between the two commands would make the second one refuse.
  program.signal('SIGSTOP')
  git('stash')
  git('stash', 'pop')
  program.signal('SIGCONT')
  t.equal((await program.exited).code, 1)
  t.match(program.stderr, /the broker stops: another program has replaced or removed \S+\.log/)
  const values = [...valuesOf('orders', 0), ...valuesOf('orders', 10)]
  t.strictSame(await lookAt(dataDir, 'orders'), { values, findings: [] })
})

t.test('a stop exits with 1 and sets records aside if their file has been replaced', POSIX, async (t) => {
  const dataDir = join(home, 'replaced')
  await write(dataDir, 'orders')
  const segment = join(dataDir, 'orders-0', `${'0'.repeat(20)}.log`)
  cpSync(segment, `${dataDir}.copy`)
  const { program, produce } = await running(dataDir)
  await produce(10)
  renameSync(`${dataDir}.copy`, segment)
  program.signal('SIGINT')
  t.equal((await program.exited).code, 1)
  t.notMatch(readFileSync(segment, 'latin1'), '<orders 10>')
  const { findings } = await lookAt(dataDir, 'orders')
  const named = intactValues(dataDir, (file) => JSON.stringify(findings).includes(join(dataDir, file, '..')))
  t.strictSame(
    valuesOf('orders', 10).filter((value) => !named.has(value)),
    [],
  )
})

t.test('a topic whose metadata is stashed is served, also after the stash is popped', async (t) => {
  const { dataDir, git } = await repository('pop')
  await write(dataDir, 'refunds')
  git('stash')
  const served = { values: valuesOf('refunds', 0), findings: [{ kind: 'cleaning-held' }] }
  t.match(await lookAt(dataDir, 'refunds'), served)
  git('checkout', '.')
  git('stash', 'pop')
  t.match(await lookAt(dataDir, 'refunds'), served)
})
