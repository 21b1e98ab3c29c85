import { type ChildProcess, fork, spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { formatOnce } from '../test/node/first-start.ts'

/**
 * The functions in this file start the child processes of a measurement. The broker, the load generator and the
 * consumer each run in a separate process, so that the CPU time of each can be measured.
 */

export const BINARY = fileURLToPath(new URL('../bin/odradek.js', import.meta.url))
const START_DEADLINE_MS = 120_000

export interface Target {
  readonly address: string
  /** The broker's process id. It is null for a broker that was given with --bootstrap but without --pid. */
  readonly pid: number | null
  stop(): Promise<void>
}

export interface StartedBroker extends Target {
  /**
   * The time from the start of the process until the broker printed its bootstrap address and reported that it is
   * ready.
   */
  readonly readyMs: number
  readonly spawnedAt: number
  /** The text that the broker printed from its start until it was ready. */
  readonly output: string
}

/**
 * Starts a broker by running bin/odradek.js, as a user would. In the result, `spawnedAt` is the value of
 * performance.now() when the process was started.
 */
export function startBroker(
  dataDir: string,
  args: readonly string[] = [],
  binary: string = BINARY,
): Promise<StartedBroker> {
  const spawnedAt = performance.now()
  const port = args.some((arg) => arg.startsWith('listeners=')) ? [] : ['--port', '0']
  const child = spawn(process.execPath, [binary, 'start', ...port, '--data-dir', dataDir, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let said = ''
  return new Promise((resolve, reject) => {
    const fail = (why: string) => {
      child.kill('SIGKILL')
      reject(new Error(`the broker ${why}; its output:\n${said}`))
    }
    const timer = setTimeout(() => fail('was not ready in time'), START_DEADLINE_MS)
    child.once('exit', (code) => fail(`exited with ${code}`))
    const onText = (text: string) => {
      said += text
      const address = /bootstrap: (\S+:\d+)/.exec(said)?.[1]
      if (address === undefined || !/ready in/.test(said)) return
      clearTimeout(timer)
      child.stdout.removeAllListeners('data')
      child.stderr.removeAllListeners('data')
      child.stdout.resume()
      child.stderr.resume()
      child.removeAllListeners('exit')
      const readyMs = performance.now() - spawnedAt
      resolve({ address, pid: child.pid!, readyMs, spawnedAt, output: said, stop: () => endOf(child, 'SIGTERM') })
    }
    child.stdout.setEncoding('utf8').on('data', onText)
    child.stderr.setEncoding('utf8').on('data', onText)
  })
}

function endOf(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) resolve()
    child.once('exit', () => resolve())
    child.kill(signal)
  })
}

/** Runs `work` against a fresh broker, then stops the broker and deletes its data. */
export async function withBroker<T>(
  work: (broker: StartedBroker, dataDir: string) => Promise<T>,
  args: readonly string[] = [],
  binary?: string,
): Promise<T> {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  if (args.includes('production')) formatOnce(dataDir)
  const broker = await startBroker(dataDir, args, binary)
  try {
    return await work(broker, dataDir)
  } finally {
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  }
}

/** Starts a baseline server (raw.ts), which answers requests without parsing them. */
export const startRaw = (kind: 'sink' | 'pump' | 'echo', options: object): Promise<Target> =>
  startServer(new URL('./raw.ts', import.meta.url), [kind, JSON.stringify(options)])

/** Starts a program that sends its port to its parent. */
export function startServer(program: URL, args: readonly string[]): Promise<Target> {
  const child = fork(program, args)
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('exit', (code) => reject(new Error(`${fileURLToPath(program)} exited with ${code}`)))
    child.once('message', (port) => {
      child.removeAllListeners('exit')
      resolve({ address: `127.0.0.1:${port}`, pid: child.pid!, stop: () => endOf(child, 'SIGKILL') })
    })
  })
}

/** Runs the load generator in its own process, and returns its measurements. */
export const runLoad = <Result>(options: object): Promise<Result> => answerOf(forkPart('load', options))

export interface Part<Answer> {
  ask(message: string | number): Promise<Answer>
  stop(): Promise<void>
}

/**
 * Starts the load generator or the consumer in a child process, which runs until `stop` is called. `ask` sends a
 * message to the child process and returns the answer.
 */
export function startPart<Answer>(name: 'load' | 'reader', options: object): Part<Answer> {
  const child = forkPart(name, options)
  const ask = (message: string | number) => {
    child.send(message)
    return answerOf<Answer>(child)
  }
  return { ask, stop: () => endOf(child, 'SIGKILL') }
}

function forkPart(name: string, options: object): ChildProcess {
  const child = fork(fileURLToPath(new URL(`./${name}.ts`, import.meta.url)))
  // The options are sent as a message, since they may contain a request of 1 MiB, which is too large for an argument.
  child.send(options)
  return child
}

function answerOf<Result>(child: ChildProcess): Promise<Result> {
  return new Promise((resolve, reject) => {
    const exited = (code: number | null) => reject(new Error(`a part of the measurement exited with ${code}`))
    child.once('exit', exited)
    child.once('message', (result) => {
      child.off('exit', exited)
      resolve(result as Result)
    })
  })
}

/**
 * Returns the CPU time that a process has used so far, in seconds. Returns null if the system has no /proc or the
 * process is unknown.
 */
export const cpuSeconds = (pid: number | null, { mainThread = false } = {}): number | null =>
  secondsIn(procFile(pid, mainThread ? `task/${pid}/stat` : 'stat'))

/**
 * Returns the CPU time that the JIT compiler threads of a JVM have used so far. Returns 0 if the process is not a JVM,
 * and null if /proc has no entry for the process.
 */
export function jitSeconds(pid: number): number | null {
  if (!existsSync(`/proc/${pid}/task`)) return null
  const stats = readdirSync(`/proc/${pid}/task`).map((thread) => procFile(pid, `task/${thread}/stat`) ?? '')
  return stats.filter((stat) => /\(C[12] Compiler/.test(stat)).reduce((sum, stat) => sum + secondsIn(stat)!, 0)
}

function secondsIn(stat: string | null): number | null {
  const fields = stat?.replace(/^.*\) /s, '').split(' ')
  // utime and stime are fields 14 and 15 of /proc/PID/stat, in clock ticks of 1/100 s. The regular expression has
  // removed the first two fields.
  return fields ? (Number(fields[11]) + Number(fields[12])) / 100 : null
}

/** Returns the resident memory in MiB: the present amount, or the peak since the start of the process. */
export function residentMiB(pid: number | null, { peak = false } = {}): number | null {
  const kib = (peak ? /^VmHWM:\s+(\d+)/m : /^VmRSS:\s+(\d+)/m).exec(procFile(pid, 'status') ?? '')?.[1]
  return kib === undefined ? null : Number(kib) / 1024
}

/** The kernel counts a whole page each time that a write makes a clean one dirty. Throws without /proc. */
export function writtenBytes(pid: number | null): number {
  const bytes = /^write_bytes: (\d+)/m.exec(procFile(pid, 'io') ?? '')?.[1]
  if (bytes === undefined) throw new Error(`/proc does not say what process ${pid} has written`)
  return Number(bytes)
}

function procFile(pid: number | null, name: string): string | null {
  try {
    return pid === null ? null : readFileSync(`/proc/${pid}/${name}`, 'utf8')
  } catch {
    return null
  }
}
