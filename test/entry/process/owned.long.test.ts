import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync, readdirSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import t from 'tap'
import { PROGRAM, Program, run } from '../../node/broker-process.ts'
import { freePortRow } from '../../ports.ts'
import { until } from '../../until.ts'
import { runCommand, wordsOf } from '../cli/command.ts'

async function owned(...args: string[]) {
  const program = new Program({ args: ['--owned', '--port', '0', ...args] })
  await program.waitFor('its line', ({ stdout }) => stdout.endsWith('\n'))
  const stop = () => {
    program.child.stdin!.end()
    return program.exited
  }
  return { program, stop, ...(JSON.parse(program.stdout) as Record<'bootstrap' | 'controls' | 'metrics', string>) }
}

t.test(
  'with --owned, a broker prints its addresses, writes the records given with --seed, and stops when standard input closes',
  async (t) => {
    const dir = t.testdir({ 'seed.jsonl': '{"value":"a","partition":2}\n' })
    const data = ['--data-dir', join(dir, 'data')]
    const seed = ['--seed', `orders=${join(dir, 'seed.jsonl')}`]
    const port = String(await freePortRow(1))
    const probe = createServer().listen(Number(port), '127.0.0.1')
    await once(probe, 'listening')
    const taken = await new Program({ args: ['--owned', '--host', '127.0.0.1', '--port', port] }).exited
    t.equal(taken.code, 1, 'a failed start ends while standard input is open')
    await once(probe.close(), 'close')

    const first = await owned(...data, ...seed, '--controls', '0', '--metrics', port)
    t.equal(first.metrics, `http://127.0.0.1:${port}/metrics`)
    t.equal((await fetch(first.metrics)).status, 200)
    t.equal((await fetch(`http://127.0.0.1:${port}/faults`)).status, 404)
    t.equal((await fetch(`${first.controls}/faults`)).status, 200)
    t.equal((await first.stop()).code, 0)

    const second = await owned(...data, ...seed, '--topic', 'orders:6')
    const env = { ODRADEK_BOOTSTRAP_SERVER: second.bootstrap }
    t.equal((await run(['consume', 'orders', '-e', '-f', '%p %s;'], { env })).stdout, '2 a;')
    await second.stop()
    t.match(second.program.stderr, /topic orders exists and keeps its partition count of 3, not 6/)

    t.match(await run(['--brokers', '3', '--port', '0', ...data]), { code: 1, stderr: /data of a single broker/ })
    t.notOk(readdirSync(data[1]!).includes('node-1'))
  },
)

t.test('the process of a cluster outlives the death of all its nodes', async (t) => {
  const { controls, stop } = await owned('--brokers', '2', '--controls', '0')
  for (const step of ['kill-node', 'start-node'])
    for (const id of ['1', '2']) t.match(await run(['control', step, id, '--at', controls]), { code: 0 }, step)
  t.equal((await stop()).code, 0)
})

t.test('both "odradek help produce" and "odradek produce -h" print the help text of the produce command', async (t) => {
  for (const args of [
    ['help', 'produce'],
    ['produce', '-h'],
  ])
    t.match(await run(args), { code: 0, stdout: /--repartition/ })
})

t.test(
  'if standard output goes to a full disk, the error is reported in one sentence',
  { skip: !existsSync('/dev/full') && 'no /dev/full' },
  async (t) => {
    const full = openSync('/dev/full', 'w')
    const { status, stderr } = spawnSync(process.execPath, [PROGRAM, 'storage', 'random-uuid'], {
      stdio: ['ignore', full, 'pipe'],
    })
    closeSync(full)
    t.equal(status, 1)
    t.match(String(stderr), /^odradek: Standard output cannot be written: ENOSPC[^\n]*\n$/)
  },
)

t.test(
  'a schema file that is passed with the flag --schema appears in the schema registry whose URL the program prints at startup',
  async (t) => {
    const schema = ['--schema', `a/b=${join(t.testdir({ 'a.avsc': '"int"' }), 'a.avsc')}`]
    const { program, stop } = await owned('--brokers', '2', '--schema-registry', '0', ...schema)
    const { schemaRegistry, nodes } = JSON.parse(program.stdout)
    t.equal(schemaRegistry, nodes[0].schemaRegistry)
    t.same(await (await fetch(`${nodes[1].schemaRegistry}/subjects`)).json(), ['a/b'])
    t.equal((await stop()).code, 0)
    t.match(await run(['start', '--schema', 'a.avsc']), { code: 1, stderr: /write it as subject=file/ })
  },
)

t.test('a start warns of the configs that an existing topic lacks, with a command that applies them', async (t) => {
  const data = ['--data-dir', join(t.testdir(), 'data')]
  const startWith = (config: object) => owned(...data, '--topics', JSON.stringify({ orders: { config } }))
  await (await startWith({ preallocate: 'False' })).stop()
  const wanted = { preallocate: false, 'cleanup.policy': 'compact,delete' }
  const second = await startWith(wanted)
  const [, command] = await until(() =>
    /keeps its configs, without cleanup.policy=compact,delete; to change that, run: odradek (.*)/.exec(
      second.program.stderr,
    ),
  )
  t.equal((await runCommand(wordsOf(command!))).code, 0)
  await second.stop()
  const third = await startWith(wanted)
  await third.stop()
  t.notMatch(third.program.stderr, 'keeps its')
})
