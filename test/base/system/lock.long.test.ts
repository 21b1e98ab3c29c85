import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { awaitLockState, HOLDER_GONE_AFTER_MS, takeLock } from '../../../src/base/system/lock.ts'

const linux = process.platform === 'linux'
const boot = linux ? fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim() : ''
const host = os.hostname()
const noKernelLock = () => 'unavailable' as const
const write = (file: string, holder: object) => fs.writeFileSync(file, `${JSON.stringify(holder)}\n`)
const textOf = (file: string) => fs.readFileSync(file, 'utf8')

const MODULE = fileURLToPath(new URL('../../../src/base/system/lock.ts', import.meta.url))
const hasNamespaces = linux && spawnSync('unshare', ['--uts', '--pid', '--fork', '--mount-proc', 'true']).status === 0
const hasPython = spawnSync('python3', ['-c', 'import fcntl']).status === 0

/**
 * Starts a program that takes the lock, and waits for the program to confirm this by printing a line. The program holds
 * the lock until killed.
 */
async function holder(t: Test, command: string, ...args: string[]): Promise<ChildProcess> {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  t.teardown(() => child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  return child
}

const program = (file: string, kernelLock = '') =>
  `import(${JSON.stringify(`file://${MODULE}`)}).then(({ takeLock }) => {
    takeLock(${JSON.stringify(file)}${kernelLock && `, ${kernelLock}`})
    process.stdin.resume()
    console.log('locked')
  })`

for (const [name, kernelLock] of [
  ['with the kernel lock', undefined],
  ['without a kernel lock', noKernelLock],
] as const) {
  t.test(name, async (t) => {
    const take = (file: string) => takeLock(file, kernelLock)

    t.test(
      'a lock can be taken only after its holder has released it, and the release leaves an empty lock file',
      async (t) => {
        const file = path.join(t.testdir(), '.lock')
        const lock = take(file)
        t.throws(() => take(file), { code: 'ELOCKED', message: /in use by this process/ })
        lock.release()
        lock.release()
        take(file).release()
        t.same(fs.readdirSync(path.dirname(file)), ['.lock'])
        t.equal(textOf(file), '')
      },
    )

    t.test(
      'taking a lock that another process holds fails with an error that names that process, and the lock is free as soon as the process is killed',
      async (t) => {
        const file = path.join(t.testdir(), '.lock')
        const child = await holder(t, process.execPath, '-e', program(file, kernelLock && "() => 'unavailable'"))
        t.throws(() => take(file), { code: 'ELOCKED', message: new RegExp(`process ${child.pid} `) })
        child.kill('SIGKILL')
        await once(child, 'exit')
        take(file).release()
      },
    )

    t.test('a process can take over a lock file left by Odradek 0.1.0', async (t) => {
      const file = path.join(t.testdir(), '.lock')
      const stale = [
        { pid: 2 ** 22 + 1, started: '1', boot, host },
        { pid: process.ppid, started: 'earlier', boot, host },
        { pid: process.pid, started: '1', boot, host },
        { pid: process.ppid, started: '1', boot: 'another', host },
        { pid: process.ppid, started: '1', boot: 'another', host: 'another' },
      ]
      for (const holder of stale) {
        write(file, holder)
        const lock = take(file)
        t.match(JSON.parse(textOf(file)), { pid: process.pid, host })
        lock.release()
      }
    })

    t.test('a lock holder on another machine counts as alive while it refreshes the lock file', async (t) => {
      const file = path.join(t.testdir(), '.lock')
      let nowMs = 1000
      t.intercept(performance, 'now', { value: () => nowMs })
      write(file, { pid: 7, started: '1', boot: 'another', host: 'far', pids: 'pid:[1]', id: 'x', kernel: true })
      const isRefused = () => t.throws(() => take(file), { code: 'ELOCKED', message: /process 7 on far / })
      isRefused()
      nowMs += HOLDER_GONE_AFTER_MS
      const refreshed = new Date(Date.now() - 1000)
      fs.utimesSync(file, refreshed, refreshed)
      isRefused()
      nowMs += HOLDER_GONE_AFTER_MS - 1
      isRefused()
      nowMs += 1
      take(file).release()
    })

    t.test(
      'a lock is taken over at once if its holder on another machine has not refreshed the lock file for a long time',
      async (t) => {
        const file = path.join(t.testdir(), '.lock')
        write(file, { pid: 7, started: '1', boot: 'another', host: 'far', pids: 'pid:[1]', id: 'x' })
        const old = new Date(Date.now() - 3_600_000)
        fs.utimesSync(file, old, old)
        take(file).release()
      },
    )

    t.test(
      'awaitLockState() returns when a lock holder on another machine refreshes the lock file; taking the lock then fails with ELOCKED',
      async (t) => {
        const file = path.join(t.testdir(), '.lock')
        const waits: string[] = []
        const refresh = (holder: string) => {
          waits.push(holder)
          const now = new Date(Date.now() + 1000)
          fs.utimesSync(file, now, now)
        }
        await awaitLockState(file, refresh, kernelLock)
        t.notOk(fs.existsSync(file), 'no wait for a new directory')
        write(file, { pid: 7, started: '1', boot: 'another', host: 'far', pids: 'pid:[1]', id: 'x' })
        await awaitLockState(file, refresh, kernelLock)
        t.same(waits, ['process 7 on far'])
        t.throws(() => take(file), { code: 'ELOCKED' })
      },
    )

    t.test(
      'a lock held by a container on the same machine cannot be taken, even though the container has its own host name and pid namespace',
      {
        skip: !hasNamespaces && 'needs unshare',
      },
      async (t) => {
        const file = path.join(t.testdir(), '.lock')
        const script = 'hostname other-container; exec "$0" -e "$1"'
        const args = ['--uts', '--pid', '--fork', '--kill-child', '--mount-proc', 'sh', '-c', script]
        const code = program(file, kernelLock && "() => 'unavailable'")
        const child = await holder(t, 'unshare', ...args, process.execPath, code)
        t.throws(() => take(file), { code: 'ELOCKED', message: /process 1 on other-container / })
        child.kill('SIGKILL')
        await once(child, 'close')
        if (kernelLock === undefined) take(file).release()
      },
    )
  })
}

t.test(
  'Odradek and a program that uses fcntl locks, such as a JVM, cannot lock the same file at the same time',
  {
    skip: !(linux && hasPython) && 'needs Linux and python3',
  },
  async (t) => {
    const file = path.join(t.testdir({ '.lock': '' }), '.lock')
    const lockf = `import fcntl, sys
f = open(sys.argv[1], 'r+')
fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
print('locked', flush=True)
sys.stdin.read()`
    const child = await holder(t, 'python3', '-c', lockf, file)
    const message = new RegExp(`process ${child.pid} `)
    t.throws(() => takeLock(file), { code: 'ELOCKED', message })
    t.throws(() => takeLock(file, noKernelLock), { code: 'ELOCKED', message })
    child.kill('SIGKILL')
    await once(child, 'exit')
    const lock = takeLock(file)
    const { status, stderr } = spawnSync('python3', ['-c', lockf, file], { encoding: 'utf8' })
    t.equal(status, 1)
    t.match(stderr, /BlockingIOError/)
    lock.release()
  },
)

t.test('a process exits with an error when it finds that another process has taken over its lock', async (t) => {
  const file = path.join(t.testdir(), '.lock')
  const child = spawn(process.execPath, ['-e', program(file)], { stdio: ['pipe', 'pipe', 'pipe'] })
  t.teardown(() => child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  write(file, { pid: 7, started: '1', boot: 'another', host: 'far', pids: 'pid:[1]', id: 'x' })
  let stderr = ''
  child.stderr.on('data', (text) => {
    stderr += text
  })
  const [code] = await once(child, 'close')
  t.not(code, 0)
  t.match(stderr, /in use by process 7 on far/)
})

t.test(
  'a free kernel lock on a local disk ends the wait for a process from before a reboot',
  { skip: !linux },
  async (t) => {
    const file = path.join(t.testdir(), '.lock')
    const stats = fs.statfsSync(path.dirname(file))
    const [EXT4, NFS] = [0xef53, 0x6969]
    const types = [NFS, EXT4]
    t.capture(fs, 'statfsSync', () => ({ ...stats, type: types.shift() }))
    write(file, { pid: 7, started: '1', boot: 'another', host, pids: 'pid:[1]', id: 'x', kernel: true })
    t.throws(() => takeLock(file), { code: 'ELOCKED' })
    takeLock(file).release()
  },
)
