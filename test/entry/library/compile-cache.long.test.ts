import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { ROOT, run } from '../../node/broker-process.ts'

/** Runs a broker, and prints the exported names of the library and whether V8 accepted the stored bytecode. */
const USE = `
  const vm = require('node:vm')
  let usedCache = false
  vm.Script = class extends vm.Script {
    constructor(...args) {
      super(...args)
      usedCache ||= this.cachedDataRejected === false
    }
  }
  import('./dist/index.mjs').then(async (library) => {
    const error = await library.startBroker({ port: -1 }).catch((error) => error)
    await (await library.startBroker()).stop()
    console.log(JSON.stringify({ usedCache, names: Object.keys(library), isOwn: error instanceof library.ConfigError }))
  })`

function copyOfLibrary(t: Test) {
  const cwd = t.testdir()
  for (const file of ['bin', 'dist/index.cjs', 'dist/index.mjs', 'dist/library.cjs'])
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

t.test('a broker that creates a bytecode cache at startup adds more bytecode to the cache at shutdown', async (t) => {
  const { node } = copyOfLibrary(t)
  const [atStart, atStop] = await node(`
    const fs = require('node:fs')
    const size = () => fs.statSync('dist/' + fs.readdirSync('dist').find((name) => name.endsWith('.cache'))).size
    process.uptime = () => 0
    require('./dist/index.cjs').startBroker().then(async (broker) => {
      const atStart = size()
      await broker.stop()
      console.log(JSON.stringify([atStart, size()]))
    })`)
  t.ok(atStop > atStart)
})
