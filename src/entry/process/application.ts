import { once } from 'node:events'
import { StringDecoder } from 'node:string_decoder'
import { stripVTControlCharacters } from 'node:util'
import { spawn } from 'cross-spawn'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { namesError } from '../../base/error-line.ts'
import { ignoreWriteErrors } from '../../base/system/output.ts'
import { endTree, killTree, type ProcessTree, processTree } from './process-tree.ts'
import { whyNotStarted } from './user-command.ts'

/** A report includes the most recent output of the user's command, at least about this many characters. */
const KEPT_OUTPUT = 10_000
const KEPT_OF_LINE = 1000

class CommandError extends ExpectedError {}

type Variables = Readonly<Record<string, string | undefined>>

/** Describes how the user's command ended, when it exited by itself. */
export interface Exit {
  readonly code: number | null
  readonly signal: string | null
  readonly command: string
  /** The last part of the command's output, which is kept for the report. */
  readonly output: string
}

/** Runs the user's command. Its output goes to standard error, so that standard output holds only the report. */
export class Application {
  readonly name: string
  pid: number | undefined
  readonly #command: readonly string[]
  readonly #variables: Variables
  readonly #onExit: (exit: Exit) => void
  #tail = ''
  /** The last line that names an error, of those that were cut from the tail. */
  #cutError: string | undefined
  #tree: ProcessTree | undefined
  /** Whether the running command was sent a signal, so that its exit is expected. */
  #isSignalled = false

  /**
   * Sets up the command without starting it. `onExit` is called when the command exits by itself, but not when `stop`
   * or `kill` ends it.
   */
  constructor(command: readonly string[], variables: Variables, onExit: (exit: Exit) => void) {
    this.name = command.join(' ')
    this.#command = command
    this.#variables = variables
    this.#onExit = onExit
  }

  /** The last part of what the command has printed since its latest start, with the message of a long error. */
  get output(): string {
    return this.#cutError ? `${this.#cutError}\n  …${this.#tail}` : this.#tail
  }

  #keep(text: string): void {
    this.#tail += text
    const all = this.#tail
    if (all.length <= 2 * KEPT_OUTPUT) return
    // The cut lies at the end of a line if it can, since the indent tells the message of an error from its fields.
    const lineEnd = all.indexOf('\n', all.length - KEPT_OUTPUT)
    const cutAt = lineEnd < 0 ? all.length - KEPT_OUTPUT : lineEnd
    const cut = stripVTControlCharacters(all.slice(0, cutAt)).split('\n')
    this.#cutError = cut.map((line) => line.slice(0, KEPT_OF_LINE)).findLast(namesError) ?? this.#cutError
    this.#tail = all.slice(cutAt)
  }

  /** Starts the command. @throws CommandError if it cannot be started */
  async start(
    options: { readonly cwd?: string | URL | undefined; readonly shell?: boolean } = {},
    onOutput?: (text: string) => void,
  ): Promise<void> {
    const [program = '', ...words] = this.#command
    // This `spawn` comes from the package cross-spawn. Unlike Node's own `spawn`, it can find and start Windows batch
    // files such as npm.cmd and mvn.cmd.
    const child = spawn(program, words, {
      ...options,
      env: { ...process.env, ...this.#variables },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: process.platform !== 'win32',
    })
    this.#tail = ''
    this.#cutError = undefined
    this.pid = child.pid
    for (const stream of [child.stdout!, child.stderr!]) {
      const decoder = new StringDecoder()
      stream.on('data', (chunk: Buffer) => {
        ignoreWriteErrors(process.stderr).write(chunk)
        const text = decoder.write(chunk)
        this.#keep(text)
        onOutput?.(text)
      })
    }
    const hasExited = () => child.exitCode !== null || child.signalCode !== null
    const tree = child.pid === undefined ? undefined : processTree(child.pid, hasExited)
    this.#tree = tree
    this.#isSignalled = false
    await once(child, 'spawn').catch((error: NodeJS.ErrnoException) => {
      throw new CommandError(whyNotStarted(program, error), { cause: error })
    })
    const exited = (code: number | null, signal: string | null) => {
      if (this.#tree === tree && !this.#isSignalled)
        this.#onExit({ code, signal, command: this.name, output: this.output })
    }
    child.on('exit', exited)
    // On Windows, cross-spawn detects a missing program only after cmd.exe has exited. It then emits an 'error' event
    // in place of the 'exit' event, so the error is handled as an exit.
    child.on('error', () => exited(1, null))
    // The command may leave a daemon behind that holds these pipes open. Unref them, so that this process can still
    // exit.
    for (const stream of [child.stdout, child.stderr]) (stream as unknown as { unref(): void }).unref()
  }

  /**
   * Sends SIGTERM to the command and its child processes, and SIGKILL to any that still run after `graceMs`. Resolves
   * with false if SIGKILL was needed.
   */
  async stop(graceMs: number): Promise<boolean> {
    this.#isSignalled = true
    return this.#tree === undefined || endTree(this.#tree, graceMs)
  }

  /** A child such as `timeout` makes a process group of its own. */
  processGroups(): Set<number> {
    return new Set(this.#tree?.living().map(({ group }) => group))
  }

  async kill(): Promise<void> {
    this.#isSignalled = true
    if (this.#tree !== undefined) await killTree(this.#tree)
  }

  /** Kills the command and its child processes, without waiting for them to end. Called when this process exits. */
  readonly killNow = (): void => this.#tree?.kill()
}
