// Needs: bundles
import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'

/** Root of the repository. */
export const ROOT = join(import.meta.dirname, '../..')
export const PROGRAM = join(ROOT, 'bin/odradek.js')

const RELAYS_SIGNALS = process.platform === 'win32'
const RELAY = ['--import', new URL('signal-relay.ts', import.meta.url).href]

export interface ProcessOptions {
  /** The command to run. By default, `bin/odradek.js` of this repository is run. */
  command?: readonly string[]
  args?: readonly string[]
  /** Additional environment variables. The process also inherits the test's variables, except KAFKA_*. */
  env?: Readonly<Record<string, string>>
  cwd?: string
  /**
   * A wrapper command to put before the program's command line, such as `ip netns exec NAME`. The wrapper must start
   * the program with `exec`.
   */
  prefix?: readonly string[]
}

export interface Exit {
  code: number | null
  signal: NodeJS.Signals | null
}

/** Runs `bin/odradek.js` as a child process and collects its output. */
export class Program {
  readonly child: ChildProcess
  readonly exited: Promise<Exit>
  stdout = ''
  stderr = ''
  exit: Exit | undefined
  readonly #watchers = new Set<() => void>()

  constructor({ command, args = [], env = {}, cwd = ROOT, prefix = [] }: ProcessOptions) {
    const isRelayed = RELAYS_SIGNALS && command === undefined
    const program = command ?? [process.execPath, ...(isRelayed ? RELAY : []), PROGRAM]
    const [file = '', ...rest] = [...prefix, ...program, ...args]
    this.child = spawn(file, rest, {
      cwd,
      // Windows reads the temporary directory from TEMP, not from TMPDIR.
      env: { ...cleanEnvironment(), ...(env.TMPDIR && { TEMP: env.TMPDIR }), ...env },
      stdio: isRelayed ? ['pipe', 'pipe', 'pipe', 'ipc'] : 'pipe',
    })
    if (isRelayed) this.child.on('message', (unhandled: NodeJS.Signals) => this.child.kill(unhandled))
    this.child.stdout!.setEncoding('utf8').on('data', (text: string) => this.#wrote('stdout', text))
    this.child.stderr!.setEncoding('utf8').on('data', (text: string) => this.#wrote('stderr', text))
    // Errors on standard input are ignored, because writing to it fails if the command exits before it has read
    // everything.
    this.child.stdin!.on('error', () => {})
    this.exited = new Promise((resolve, reject) => {
      this.child.on('error', reject)
      this.child.on('close', (code, signal) => {
        this.exit = { code, signal }
        for (const watcher of [...this.#watchers]) watcher()
        resolve(this.exit)
      })
    })
    programs.add(this)
    void this.exited.catch(() => {}).finally(() => programs.delete(this))
  }

  /**
   * Waits until `found` returns a value other than undefined, null or false, and resolves with that value. Rejects if
   * the process exits first. `found` is called at once, and again whenever the process prints something.
   * @param what the awaited event, for the error message
   */
  waitFor<T>(what: string, found: (program: Program) => T | undefined | null | false): Promise<T> {
    return new Promise((resolve, reject) => {
      const look = () => {
        const value = found(this)
        if (value !== undefined && value !== null && value !== false) {
          this.#watchers.delete(look)
          resolve(value)
        } else if (this.exit) {
          this.#watchers.delete(look)
          reject(
            new Error(`ended (${this.exit.code ?? this.exit.signal}) before ${what}:\n${this.stdout}${this.stderr}`),
          )
        }
      }
      this.#watchers.add(look)
      look()
    })
  }

  signal(name: NodeJS.Signals): void {
    if (this.child.connected && name !== 'SIGKILL') this.child.send(name, () => {})
    else this.child.kill(name)
  }

  async kill(): Promise<Exit> {
    this.child.kill('SIGKILL')
    return this.exited
  }

  #wrote(stream: 'stdout' | 'stderr', text: string): void {
    this[stream] += text
    for (const watcher of [...this.#watchers]) watcher()
  }
}

export interface RunningBroker {
  program: Program
  host: string
  port: number
  bootstrap: string
}

/** Starts a broker on a free port. Resolves when the broker prints that it is ready. */
export async function startBrokerProcess({ args = [], ...options }: ProcessOptions = {}): Promise<RunningBroker> {
  const program = new Program({ ...options, args: ['start', '--port', '0', ...args] })
  return ready(program)
}

export async function ready(program: Program): Promise<RunningBroker> {
  await program.waitFor('it was ready', ({ stdout }) => /^ready in \d+ ms$/m.test(stdout))
  const [, host = '', port = ''] = /^bootstrap: (.*):(\d+)$/m.exec(program.stdout) ?? []
  return { program, host, port: Number(port), bootstrap: `${host}:${port}` }
}

/** Runs a command to completion, and resolves with its output. */
export async function run(
  args: readonly string[],
  { input, ...options }: Omit<ProcessOptions, 'args'> & { input?: string | Buffer } = {},
): Promise<{ code: number | null; signal: NodeJS.Signals | null; stdout: string; stderr: string }> {
  const program = new Program({ ...options, args })
  program.child.stdin!.end(input ?? '')
  const { code, signal } = await program.exited
  return { code, signal, stdout: program.stdout, stderr: program.stderr }
}

/** Running processes, which are killed when the test ends. */
const programs = new Set<Program>()
process.on('exit', () => {
  for (const { child } of programs) child.kill('SIGKILL')
})

function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) =>
      !name.startsWith('KAFKA_') && !name.startsWith('TAP') && name !== 'CLUSTER_ID' && name !== 'NODE_OPTIONS',
  )
  return Object.fromEntries(kept)
}
