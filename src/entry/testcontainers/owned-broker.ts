import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { PassThrough, type Readable } from 'node:stream'
import { clearTimeout, setTimeout } from 'node:timers'

export interface Addresses {
  readonly bootstrap: string
  readonly controls: string
}

const KEPT_LINES = 10_000

/** The test's own `KAFKA_` variables are meant for its application. */
const inherited = (): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(KAFKA_|ODRADEK_|CLUSTER_ID$)/.test(name)))

/** Runs a command of the program, and resolves also if that fails. */
export function runCommand(program: string, args: readonly string[]) {
  return new Promise<{ stdout: string; stderr: string; exitCode: number }>((resolve, reject) => {
    const options = { env: inherited(), maxBuffer: Infinity }
    execFile(process.execPath, [program, ...args], options, (error, stdout, stderr) => {
      const exitCode = error ? error.code : 0
      if (typeof exitCode === 'number') resolve({ stdout, stderr, exitCode })
      else reject(error)
    }).stdin!.end()
  })
}

/** A process of `odradek start --owned`. Like a container, it does not keep this process alive, and ends with it. */
export class OwnedBroker {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #ended: Promise<unknown>
  readonly #lines: string[] = []
  readonly #readers = new Set<PassThrough>()
  #hasEnded = false
  #isReady = false

  constructor(program: string, flags: readonly string[], variables: Readonly<Record<string, string>>) {
    this.#child = spawn(process.execPath, [program, 'start', '--owned', ...flags], {
      env: { ...inherited(), ...variables },
    })
    this.#child.on('error', ({ message }) => this.#log(message))
    createInterface(this.#child.stderr).on('line', (line) => this.#log(line))
    this.#ended = new Promise((resolve) => this.#child.on('close', resolve)).then(() => {
      this.#hasEnded = true
      for (const reader of this.#readers) reader.end()
    })
  }

  /** Rejects with the broker's log if it ends first. */
  async ready(timeoutMs: number): Promise<Addresses> {
    const ready = Promise.withResolvers<Addresses>()
    createInterface(this.#child.stdout).on('line', (line) => {
      // A module in NODE_OPTIONS may print first.
      if (line.startsWith('{"bootstrap":')) ready.resolve(JSON.parse(line))
    })
    void this.#ended.then(() => ready.reject(new Error(this.#lines.join('').trim() || 'the broker has not started')))
    const late = new Error(`the broker was not ready after ${timeoutMs} ms: raise withStartupTimeout`)
    const limit = setTimeout(ready.reject, timeoutMs, late)
    try {
      const addresses = await ready.promise
      this.#isReady = true
      for (const line of this.#lines) warnOf(line)
      for (const handle of this.#handles) handle.unref()
      return addresses
    } catch (error) {
      await this.stop()
      throw error
    } finally {
      clearTimeout(limit)
    }
  }

  /** Returns the last lines of the log, and those that follow. */
  logs(tail = Infinity): Readable {
    const reader = new PassThrough({ encoding: 'utf8' })
    for (const line of this.#lines.slice(Math.max(0, this.#lines.length - tail))) reader.write(line)
    if (this.#hasEnded) return reader.end()
    this.#readers.add(reader)
    return reader.on('close', () => this.#readers.delete(reader))
  }

  async stop(): Promise<void> {
    if (this.#hasEnded) return
    for (const handle of this.#handles) handle.ref()
    this.#child.stdin.destroy()
    await this.#ended
  }

  get #handles(): Pick<Socket, 'ref' | 'unref'>[] {
    const { stdin, stdout, stderr } = this.#child
    return [this.#child, stdin, stdout, stderr] as unknown as Socket[]
  }

  #log(text: string): void {
    const line = `${text}\n`
    if (this.#lines.push(line) > KEPT_LINES) this.#lines.shift()
    for (const reader of this.#readers) reader.write(line)
    if (this.#isReady) warnOf(line)
  }
}

/** A warning may be about a variable that has no effect, so it must not stay in the log alone. */
function warnOf(line: string): void {
  if (/^\S+ (warn|error) /.test(line)) process.stderr.write(line)
}
