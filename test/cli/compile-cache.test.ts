import t from 'tap'
import { run } from '../node/broker-process.ts'

const SHOW = "process.exit = () => {}; console.error(require('./bin/load-program.js').loadProgram().cachedDataRejected)"
const version = (...flags: string[]) =>
  run(['-e', SHOW, 'odradek', '--version'], { command: [process.execPath, ...flags] })

t.test('the program starts from the compile cache of the build', async (t) => {
  t.match(await version(), { code: 0, stdout: /^\d+\.\d+\.\d+\n$/, stderr: 'false\n' })
})

t.test('the program runs if V8 rejects the compile cache', async (t) => {
  t.match(await version('--no-lazy'), { code: 0, stdout: /^\d+\.\d+\.\d+\n$/, stderr: 'true\n' })
})

t.test('a broker starts without the modules of Node that only some features need', async (t) => {
  const show = `process.stdout.write = () => process.exit(console.error(process.moduleLoadList.join('\\n')))
    process.moduleLoadList.length = 0
    require('./bin/load-program.js').loadProgram()`
  const { code, stderr } = await run(['-e', show, 'odradek', '--port', '0'], { command: [process.execPath] })
  t.equal(code, 0)
  t.match(stderr, /^NativeModule os$/m)
  t.notMatch(stderr, /^NativeModule (crypto|http|tls|zlib)$/m)
})
