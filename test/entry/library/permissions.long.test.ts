// Needs: bundles
import { spawnSync } from 'node:child_process'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import t from 'tap'

const NEEDED = ['--allow-net', `--allow-fs-write=${tmpdir()}`]

/** Returns all that a start under these flags prints. */
function startWith(flags: readonly string[], options: object, mode = '--permission'): string {
  const source = `require(${JSON.stringify(resolve('dist/index.cjs'))}).startBroker(${JSON.stringify(options)})
    .then((broker) => broker.stop().then(() => 'started'), (error) => error.name + ': ' + error.message).then(console.log)`
  const args = ['--no-warnings', mode, '--allow-fs-read=*', ...flags, '-e', source]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', env: { TMPDIR: tmpdir() } })
  return stdout + stderr
}

t.test('under node --permission a broker starts, or one error says what is missing', async (t) => {
  t.equal(startWith(NEEDED, {}), 'started\n')
  t.equal(startWith([...NEEDED, '--allow-worker'], { console: true }), 'started\n')
  t.match(
    startWith(['--allow-net', '--allow-fs-write=*'], { dataDir: t.testdir() }),
    /^ConfigError: node --permission disables fdatasync.*\n$/,
  )
  t.match(startWith([], { console: true }), /^ConfigError: .* needs --allow-net --allow-fs-write=\S+ --allow-worker\n$/)
})

t.test('an audit of permissions needs none of them', async (t) => {
  t.equal(startWith([], {}, '--permission-audit'), 'started\n')
})
