// Needs: bundles, default flags
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { ROOT, run, startBrokerProcess } from '../../node/broker-process.ts'
import { withoutSignals } from '../../platform.ts'

const SHOW =
  "process.exit = () => {}; console.error(require('./bin/load-program.js').loadProgram().compiled[0].script.cachedDataRejected)"
/**
 * The name of the compile cache file that the build wrote. Later runs with other V8 flags add cache files of their own,
 * so take the oldest.
 */
const [CACHE = ''] = readdirSync('dist/program')
  .filter((name) => name.startsWith(`program-main-${process.version}-`) && name.endsWith('.cache'))
  .sort((a, b) => statSync(`dist/program/${a}`).mtimeMs - statSync(`dist/program/${b}`).mtimeMs)

t.test('at startup the program uses the V8 compile cache that the build has generated', async (t) => {
  const result = await run(['-e', SHOW, 'odradek', '--version'], { command: [process.execPath] })
  t.match(result, { code: 0, stdout: /^\d+\.\d+\.\d+\+[\w.]+\n$/, stderr: 'false\n' })
})

/**
 * Copies the built program to a temporary directory. The result includes the function `usesCache`, which runs the copy
 * and resolves with true if the copy has used its compile cache.
 */
function copyOfProgram(t: Test) {
  const cwd = t.testdir()
  // Copy only the compile cache that the build produced. The other cache files belong to concurrent tests, which may
  // still be writing them.
  const filter = (file: string) => !file.includes('.cache') || file.endsWith(CACHE)
  for (const folder of ['bin', 'dist/program'])
    cpSync(join(ROOT, folder), join(cwd, folder), { recursive: true, filter })
  const folder = join(cwd, 'dist/program')
  const usesCache = async (...flags: string[]) => {
    const { code, stderr } = await run(['-e', SHOW, 'odradek', '--version'], {
      command: [process.execPath, ...flags],
      cwd,
    })
    t.equal(code, 0)
    return stderr === 'false\n'
  }
  const runBroker = async (...flags: string[]) => {
    const { program } = await startBrokerProcess({ command: [process.execPath, ...flags, 'bin/odradek.js'], cwd })
    program.signal('SIGTERM')
    await program.exited
  }
  return { cwd, folder, bundle: join(folder, 'main.cjs'), cache: join(folder, CACHE), usesCache, runBroker }
}

t.test('a damaged or empty compile cache is ignored', async (t) => {
  const { cache, usesCache } = copyOfProgram(t)
  const bytes = readFileSync(cache)
  for (const damaged of [Buffer.from(bytes).fill(0, 8192, 12_288), Buffer.alloc(0)]) {
    writeFileSync(cache, damaged)
    t.equal(await usesCache(), false)
  }
})

t.test(
  'a change to the JavaScript bundle takes effect despite the compile cache, even if the file size stays the same',
  async (t) => {
    const { cwd, bundle } = copyOfProgram(t)
    writeFileSync(bundle, readFileSync(bundle, 'latin1').replaceAll('ready in ', 'READY IN '))
    const show = `process.stdout.write = (text) => process.exit(console.error(text)); require('./bin/odradek.js')`
    t.match(await run(['-e', show, 'odradek', '--port', '0'], { command: [process.execPath], cwd }), {
      stderr: /READY IN/,
    })
  },
)

t.test(
  'if the compile cache file is missing, any command creates it, and only the first broker replaces it',
  { skip: withoutSignals },
  async (t) => {
    const { cwd, cache, usesCache, runBroker } = copyOfProgram(t)
    rmSync(cache)
    const command = [process.execPath, 'bin/odradek.js']
    await run(['--version'], { command, cwd })
    t.equal(await usesCache(), true)
    const { size } = statSync(cache)
    await runBroker()
    const byBroker = statSync(cache)
    t.ok(byBroker.size > size)
    await runBroker()
    t.equal(await usesCache(), true)
    t.equal(statSync(cache).mtimeMs, byBroker.mtimeMs)
  },
)

t.test(
  'each set of V8 flags has its own compile cache file, and odradek start replaces a cache file that V8 rejects',
  { skip: withoutSignals },
  async (t) => {
    const { folder, cache, usesCache, runBroker } = copyOfProgram(t)
    // Bytecode does not depend on the size of the heap.
    const flag = '--no-opt'
    rmSync(cache)
    await runBroker(flag)
    t.same([await usesCache(flag), existsSync(cache)], [true, false])
    cpSync(join(folder, readdirSync(folder).find((name) => name.startsWith('program-main-'))!), cache)
    t.equal(await usesCache(), false, 'the program runs although V8 rejects the cache')
    await runBroker()
    t.equal(await usesCache(), true)
  },
)

t.test(
  'starting a broker with default settings does not load node:crypto, node:http, node:tls or node:worker_threads',
  async (t) => {
    const show = `process.stdout.write = () => process.exit(console.error(process.moduleLoadList.join('\\n')))
    process.moduleLoadList.length = 0
    require('./bin/load-program.js').loadProgram()`
    const { code, stderr } = await run(['-e', show, 'odradek', '--port', '0'], { command: [process.execPath] })
    t.equal(code, 0)
    t.match(stderr, /^NativeModule os$/m)
    t.notMatch(stderr, /^NativeModule (crypto|http|tls|worker_threads)$/m)
  },
)

t.test(
  'a broker that uses no optional features starts without reading the bundles of the features and the commands',
  async (t) => {
    const { cwd, folder } = copyOfProgram(t)
    for (const bundle of ['features.cjs', 'commands.cjs']) rmSync(join(folder, bundle))
    const show = `process.stdout.write = (text) => process.exit(console.error(text)); require('./bin/odradek.js')`
    const args = ['-e', show, 'odradek', 'start', '--port', '0', '--topic', 'orders:1']
    t.match(await run(args, { command: [process.execPath], cwd }), { code: 0, stderr: /ready in/ })
  },
)

t.test('a command that only talks to a cluster runs without the bundles of the broker', async (t) => {
  const { cwd, folder } = copyOfProgram(t)
  for (const bundle of ['broker.cjs', 'features.cjs', 'commands.cjs']) rmSync(join(folder, bundle))
  await using broker = await startBroker({ topics: { orders: 1 } })
  const args = ['bin/odradek.js', 'topics', 'list', '-b', broker.bootstrapServers]
  t.match(await run(args, { command: [process.execPath], cwd }), { code: 0, stdout: 'orders\n' })
})

t.test('the second run of a command uses bytecode for all four bundles', async (t) => {
  const { cwd } = copyOfProgram(t)
  const show = `const { compiled } = require('./bin/load-program.js').loadProgram()
    process.stdout.write = () => process.exit(console.error(compiled.map(({ lacksCache }) => lacksCache).join()))`
  const help = () => run(['-e', show, 'odradek', 'topics', '--help'], { command: [process.execPath], cwd })
  t.match(await help(), { code: 0, stderr: /true/ })
  t.match(await help(), { code: 0, stderr: 'false,false,false,false\n' })
})
