import fs, {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import t from 'tap'
import { markerOf, removeAbandoned } from '../../../src/base/system/abandoned-directories.ts'
import { createSystemDisk } from '../../../src/base/system/disk.ts'
import { takeLock } from '../../../src/base/system/lock.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startBrokerProcess } from '../../node/broker-process.ts'
import { until } from '../../until.ts'

const unixOnly = { skip: process.platform === 'win32' && 'needs owners, modes and symbolic links' }

/**
 * Creates a temporary directory like one that a killed process has left behind: its marker file exists, but no process
 * holds a lock on that file.
 */
function abandoned(tmp: string, name = 'odradek-AbC123'): string {
  const dir = join(tmp, name)
  mkdirSync(dir, { mode: 0o700 })
  writeFileSync(markerOf(dir), '')
  utimesSync(markerOf(dir), 0, 0)
  return dir
}

t.test('cleanup removes the temporary directories of killed processes, and no other directories', async (t) => {
  const tmp = t.testdir({
    'odradek-photos': { 'me.png': '', '.lock': '' },
    'odradek-file': '',
    other: { '.odradek-temporary': '' },
  })
  const [killed, running] = await Promise.all([
    startBrokerProcess({ env: { TMPDIR: tmp } }),
    startBrokerProcess({ env: { TMPDIR: tmp } }),
  ])
  t.equal(readdirSync(tmp).length, 5)
  await killed.program.kill()
  // This imitates a directory that another process has just created, and that has no marker file yet.
  mkdirSync(join(tmp, 'odradek-new'))
  await removeAbandoned(tmp)
  // The running broker cleans up too, and may have locked the directory first.
  await until(() => readdirSync(tmp).length <= 5)
  const left = readdirSync(tmp).filter(
    (name) => !['odradek-new', 'odradek-photos', 'odradek-file', 'other'].includes(name),
  )
  t.equal(left.length, 1)
  t.ok(existsSync(join(tmp, left[0]!, 'meta.properties')), 'the directory in use is intact')
  running.program.signal('SIGTERM')
  t.equal((await running.program.exited).code, 0)
  t.same(readdirSync(tmp).sort(), ['odradek-file', 'odradek-new', 'odradek-photos', 'other'])
})

t.test('cleanup leaves a directory whose process has created its marker, and not locked it yet', async (t) => {
  const tmp = t.testdir()
  const dir = join(tmp, 'odradek-AbC123')
  mkdirSync(dir, { mode: 0o700 })
  writeFileSync(markerOf(dir), '')
  await removeAbandoned(tmp)
  t.ok(existsSync(markerOf(dir)))
})

t.test(
  'if the file that marks a directory as temporary is a link, cleanup changes neither the directory nor the target of the link',
  unixOnly,
  async (t) => {
    const tmp = t.testdir({ precious: 'text' })
    for (const link of [symlinkSync, linkSync]) {
      const dir = abandoned(tmp, `odradek-${link.name}`)
      rmSync(markerOf(dir))
      link(join(tmp, 'precious'), markerOf(dir))
      await removeAbandoned(tmp)
      t.same([readFileSync(join(tmp, 'precious'), 'utf8'), existsSync(dir)], ['text', true], link.name)
    }
  },
)

t.test('a lock file that is a symbolic link is refused, and the linked file is not changed', unixOnly, async (t) => {
  const dir = t.testdir({ precious: 'text', '.lock': t.fixture('symlink', 'precious') })
  t.throws(() => createSystemDisk().lock(join(dir, '.lock')), /\.lock/)
  t.equal(readFileSync(join(dir, 'precious'), 'utf8'), 'text')
})

t.test(
  'cleanup does not remove an abandoned temporary directory that is writable by other users',
  unixOnly,
  async (t) => {
    const tmp = t.testdir()
    chmodSync(abandoned(tmp, 'odradek-shared'), 0o777)
    abandoned(tmp, 'odradek-my-own')
    await removeAbandoned(tmp)
    t.same(readdirSync(tmp), ['odradek-shared'])
  },
)

t.test(
  'cleanup does not remove an abandoned temporary directory that another user owns',
  { skip: process.getuid?.() !== 0 && 'needs root' },
  async (t) => {
    const tmp = t.testdir()
    chownSync(abandoned(tmp), 12_345, 12_345)
    await removeAbandoned(tmp)
    t.same(readdirSync(tmp), ['odradek-AbC123'])
  },
)

t.test(
  'cleanup removes an abandoned temporary directory, but keeps copies that a user has saved under other names',
  async (t) => {
    const tmp = t.testdir()
    const dir = abandoned(tmp)
    for (const name of ['odradek-backup', 'odradek-keep']) cpSync(dir, join(tmp, name), { recursive: true })
    await removeAbandoned(tmp)
    t.same(readdirSync(tmp).sort(), ['odradek-backup', 'odradek-keep'])
  },
)

for (const [what, folder] of [
  ['a temporary directory', ''],
  ['a folder in a temporary directory', 'node-1'],
] as const) {
  t.test(
    `cleanup of abandoned temporary directories spares a directory that a broker has since reused for its data (data location: ${what})`,
    async (t) => {
      const tmp = t.testdir()
      const dataDir = join(abandoned(tmp), folder)
      const broker = await startBroker({ dataDir })
      t.teardown(() => broker.stop())
      await removeAbandoned(tmp)
      t.ok(existsSync(join(dataDir, 'meta.properties')), 'while the broker runs')
      await broker.stop()
      await removeAbandoned(tmp)
      t.ok(existsSync(join(dataDir, 'meta.properties')), 'after it has stopped')
    },
  )
}

t.test(
  'a temporary directory that a running process owns stays marked as temporary, even if a broker uses a subdirectory for its data',
  async (t) => {
    const dir = abandoned(t.testdir())
    const owner = takeLock(markerOf(dir))
    mkdirSync(join(dir, 'node-1'))
    createSystemDisk()
      .lock(join(dir, 'node-1', '.lock'))
      .release()
    owner.release()
    t.same(readdirSync(dir).sort(), [basename(markerOf(dir)), 'node-1'])
  },
)

t.test(
  "cleanup of abandoned directories does not fail if the system's temporary folder cannot be listed",
  async (t) => {
    const tmp = t.testdir()
    const dir = abandoned(tmp)
    const denied = Object.assign(new Error('scandir'), { code: 'EACCES' })
    const listing = t.capture(fs.promises, 'readdir', () => Promise.reject(denied))
    const removal = removeAbandoned(tmp)
    // tap lists the test's directory to remove it, and other tests share this process.
    listing.restore()
    await t.resolves(removal)
    t.ok(existsSync(dir))
  },
)
