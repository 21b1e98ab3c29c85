// Needs: bundles, default flags
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import t, { type Test } from 'tap'
import { ROOT, run } from '../../node/broker-process.ts'

const WATCH = `
  const vm = require('node:vm')
  let usedCache = false
  vm.Script = class extends vm.Script {
    constructor(...args) {
      super(...args)
      usedCache ||= this.cachedDataRejected === false
    }
  }`

/** Runs a broker, and prints the exported names of the library and whether V8 accepted the stored bytecode. */
const USE = `${WATCH}
  import('./dist/index.mjs').then(async (library) => {
    const error = await library.startBroker({ port: -1 }).catch((error) => error)
    await (await library.startBroker()).stop()
    console.log(JSON.stringify({ usedCache, names: Object.keys(library), isOwn: error instanceof library.ConfigError }))
  })`

/** The copy has only the bundle that a broker without optional features needs. */
function copyOfLibrary(t: Test) {
  const cwd = t.testdir()
  for (const file of ['bin', 'dist/index.cjs', 'dist/index.mjs', 'dist/program/broker.cjs'])
    cpSync(join(ROOT, file), join(cwd, file), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'), 'junction')
  const node = async (code: string) => {
    const { stdout, stderr } = await run(['-e', code], { command: [process.execPath], cwd })
    t.equal(stderr, '')
    return JSON.parse(stdout)
  }
  const caches = () => readdirSync(join(cwd, 'dist')).filter((name) => name.includes('.cache'))
  return { cwd, node, caches }
}

t.test(
  'the first broker that starts caches the bytecode of the library, and the next process loads that bytecode',
  async (t) => {
    const { node, caches } = copyOfLibrary(t)
    const first = await node(USE)
    t.match(first, { usedCache: false, isOwn: true })
    t.ok(['startBroker', 'startCluster', 'VERSION'].every((name) => first.names.includes(name)))
    t.equal(caches().length, 1)
    t.same(await node(USE), { ...first, usedCache: true })
  },
)

t.test('a damaged bytecode cache of the library is replaced', async (t) => {
  const { cwd, node, caches } = copyOfLibrary(t)
  await node(USE)
  const cache = join(cwd, 'dist', caches()[0]!)
  writeFileSync(cache, readFileSync(cache).fill(0, 8192, 12_288))
  t.match(await node(USE), { usedCache: false })
  t.match(await node(USE), { usedCache: true })
})

t.test('the bytecode is stored although the broker never stops, or its process is killed after the stop', async (t) => {
  for (const end of ['process.exit()', "broker.stop().then(() => process.kill(process.pid, 'SIGKILL'))"]) {
    await t.test(end, async (t) => {
      const { cwd, caches } = copyOfLibrary(t)
      const code = `require('./dist/index.cjs').startBroker({ dataDir: 'data' }).then((broker) => ${end})`
      await run(['-e', code], { command: [process.execPath], cwd })
      t.equal(caches().length, 1)
    })
  }
})

t.test(
  'in a context of node:vm, as under Jest, the library uses bytecode and the classes of that context',
  async (t) => {
    const { node } = copyOfLibrary(t)
    const inContext = `${WATCH}
    const { readFileSync } = require('node:fs')
    const { resolve } = require('node:path')
    const context = vm.createContext()
    for (const name of Object.getOwnPropertyNames(globalThis))
      if (!vm.runInContext('this', context)[name]) Object.defineProperty(context, name, { get: () => globalThis[name] })
    function load(name) {
      if (!name.startsWith('.')) return require(name)
      const module = {}
      const source = readFileSync(resolve('bin', name), 'utf8')
      vm.compileFunction(source, ['module', 'require', '__dirname'], { parsingContext: context })(module, load, resolve('bin'))
      return module.exports
    }
    const { startBroker } = load('./load-library.js').loadLibrary()
    startBroker({ port: -1 }).catch(async (error) => {
      await (await startBroker()).stop()
      const symbols = Object.getOwnPropertySymbols(context).length
      console.log(JSON.stringify({ usedCache, symbols, isOwn: error instanceof vm.runInContext('Error', context) }))
    })`
    t.same(await node(inContext), { usedCache: false, symbols: 0, isOwn: true })
    t.same(await node(inContext), { usedCache: true, symbols: 0, isOwn: true })
  },
)

t.test("the library and its optional features work inside a user's bundle", async (t) => {
  const outfile = join(t.testdir(), 'app.cjs')
  const contents = `require('./dist/index.cjs').startBroker({ schemaRegistry: true }).then(async (broker) => {
    console.log(await (await fetch(broker.schemaRegistryUrl + '/subjects')).json())
    await broker.stop()
  })`
  await build({ stdin: { contents, resolveDir: ROOT }, bundle: true, platform: 'node', outfile, logLevel: 'error' })
  t.match(await run([outfile], { command: [process.execPath] }), { code: 0, stdout: '[]\n' })
})

t.test(
  'features that load after the start get bytecode too, and are refused if they are of another build',
  async (t) => {
    const { cwd, node, caches } = copyOfLibrary(t)
    const features = 'dist/program/features.cjs'
    const source = readFileSync(join(ROOT, features), 'utf8')
    const useLate = `require('./dist/index.cjs').startBroker().then(async (broker) => {
    console.log(JSON.stringify(await broker.findings().then(() => 'loaded', String)))
    await broker.stop()
  })`
    await node(USE)
    writeFileSync(join(cwd, features), source)
    t.equal(await node(useLate), 'loaded')
    t.equal(caches().length, 2)
    writeFileSync(join(cwd, features), source.replace('checkLayout(', 'checkLayout(1'))
    t.match(await node(useLate), /files of Odradek have changed/)
  },
)
