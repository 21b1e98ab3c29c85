// Checks where the executable unpacks its files, with parallel starts, damaged files and other users.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { directory, EXECUTABLE, FREE_PORTS, IS_ROOT, run, start, UID } from './program.mjs'

const TEMPORARY_CACHE = `odradek.cache-${UID}`
const NEEDS_ROOT = { skip: !IS_ROOT && 'needs root' }

const filesIn = (folder) => fs.readdirSync(folder, { recursive: true }).sort()
const programIn = (cache) => join(cache, fs.readdirSync(cache)[0])

async function printsVersion(env) {
  const { stdout, stderr } = await run(['--version'], env)
  assert.match(stdout, /^\d+\.\d+\.\d+/, stderr)
}

test('ten brokers start at once on an empty cache, and leave only the cache', async (t) => {
  const TMPDIR = directory()
  const brokers = await Promise.all(
    Array.from({ length: 10 }, () => start(t, [...FREE_PORTS, '--topic=orders:1'], { TMPDIR })),
  )
  for (const broker of brokers) {
    assert.deepEqual(await broker.control('/topics/orders/messages', { records: [{ value: 'paid' }] }), [
      { partition: 0, offset: 0 },
    ])
    assert.equal(await broker.stop(), '')
  }
  assert.deepEqual(fs.readdirSync(TMPDIR), [TEMPORARY_CACHE])
  assert.deepEqual(
    filesIn(TMPDIR).filter((file) => /\.\d+-\d+$/.test(file)),
    [],
  )
})

test("a start repairs files in the user's cache that are cut, changed, longer or missing", async () => {
  const env = { XDG_CACHE_HOME: directory(), TMPDIR: directory() }
  await printsVersion(env)
  const program = programIn(join(env.XDG_CACHE_HOME, 'odradek'))
  const files = ['dist/program/main.cjs', 'bin/odradek.js', 'package.json', 'dist/program/console/page.js.gz'].map(
    (file) => join(program, file),
  )
  const contents = files.map((file) => fs.readFileSync(file))
  fs.truncateSync(files[0], 1000)
  fs.writeFileSync(files[1], Buffer.alloc(contents[1].length))
  fs.appendFileSync(files[2], '}')
  fs.rmSync(join(program, 'dist/program/console'), { recursive: true })
  await printsVersion(env)
  for (const [at, file] of files.entries()) assert.ok(fs.readFileSync(file).equals(contents[at]), file)
  assert.deepEqual(fs.readdirSync(env.TMPDIR), [])
})

test('a cache that any user can change is not used', async () => {
  const env = { XDG_CACHE_HOME: directory(0o777), TMPDIR: directory() }
  await printsVersion(env)
  assert.deepEqual(fs.readdirSync(env.XDG_CACHE_HOME), [])
  assert.deepEqual(fs.readdirSync(env.TMPDIR), [TEMPORARY_CACHE])
})

test('if another user owns the temporary cache, a private directory is used and removed', NEEDS_ROOT, async () => {
  const TMPDIR = directory()
  fs.mkdirSync(join(TMPDIR, TEMPORARY_CACHE))
  fs.chownSync(join(TMPDIR, TEMPORARY_CACHE), UID - 1, UID - 1)
  fs.chmodSync(join(TMPDIR, TEMPORARY_CACHE), 0o777)
  await printsVersion({ TMPDIR })
  assert.deepEqual(filesIn(TMPDIR), [TEMPORARY_CACHE])
})

test('a package in a directory above the cache is not loaded', async (t) => {
  const TMPDIR = directory()
  // With this variable the loader of snappy asks for an optional package that the executable does not contain.
  const env = { TMPDIR, NAPI_RS_FORCE_WASI: 'true' }
  const outside = join(TMPDIR, 'node_modules/@napi-rs/snappy-wasm32-wasi')
  const mark = join(TMPDIR, 'was-loaded')
  fs.mkdirSync(outside, { recursive: true })
  fs.writeFileSync(join(outside, 'index.js'), `require('node:fs').writeFileSync(${JSON.stringify(mark)}, '')`)
  const broker = await start(t, [...FREE_PORTS, '--console=0', '--topic=orders:1'], env)
  const input = 'paid '.repeat(100)
  assert.equal(spawnSync('kcat', ['-b', broker.bootstrap, '-P', '-t', 'orders', '-z', 'snappy'], { input }).status, 0)
  const search = await fetch(new URL('/api/topics/orders/search', broker.console), {
    method: 'POST',
    body: '{}',
    headers: { 'content-type': 'application/json' },
  })
  assert.equal((await search.json()).records.length, 1)
  assert.equal(fs.existsSync(mark), false)
})

test('without a directory that can be written, the message says what to set', async () => {
  const { code, stderr } = await run(['--version'], { TMPDIR: directory(0o555) })
  assert.equal(code, 1)
  assert.match(
    stderr,
    /^odradek: cannot unpack its files:\n {2}EACCES[\s\S]*Set XDG_CACHE_HOME to a directory of your own/,
  )
})

test('a cache that may not execute files is named as the cause', NEEDS_ROOT, () => {
  const mount = directory()
  const script = `mount -t tmpfs -o noexec none "$0" && HOME="$0" XDG_CACHE_HOME= TMPDIR="$0" exec "$1" --version`
  const { status, stderr } = spawnSync('unshare', ['-m', 'sh', '-c', script, mount, EXECUTABLE], { encoding: 'utf8' })
  assert.equal(status, 1)
  assert.match(stderr, /files may not be executed there \(noexec\)[\s\S]*Set XDG_CACHE_HOME/)
})
