// Implements `odradek run`. The broker is a child process in the mode of `start --owned`, so it ends even if this
// process is killed, and a Ctrl+C in the terminal reaches only the command.
import { fork } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { constants } from 'node:os'
import { createInterface } from 'node:readline'
import { isatty } from 'node:tty'
import spawn from 'cross-spawn'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { onNpmExit } from './npm-parent.ts'
import { endTree, markedTree, type ProcessTree } from './process-tree.ts'
import type { NodeAddresses } from './ready-line.ts'
import { variablesOf, whyNotStarted } from './user-command.ts'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const
type Signal = (typeof SIGNALS)[number]
/** The time that processes which outlive the command get between SIGTERM and SIGKILL. */
const GRACE_MS = 5000

class RunError extends ExpectedError {}

interface Ready {
  readonly nodes: readonly NodeAddresses[]
  readonly schemaRegistry: string | null
  readonly console: string | null
  readonly clientDir?: string
}

interface Broker {
  /** Resolves with undefined if the broker has ended before it was ready. It has then said why. */
  readonly ready: Promise<Ready | undefined>
  /** Resolves with the exit code. */
  readonly ended: Promise<number>
  stop(): void
}

/** Returns the command's exit code, or 1 if the broker has failed. */
export async function runWithBroker(flags: readonly string[], command: readonly string[]): Promise<number> {
  const broker = startBroker(flags)
  let running: Command | undefined
  let interruptedBy: Signal | undefined
  const onSignal = (signal: Signal) => {
    if (running !== undefined) return running.pass(signal)
    interruptedBy = signal
    broker.stop()
  }
  for (const signal of SIGNALS) process.on(signal, onSignal)
  onNpmExit(() => onSignal('SIGTERM'))
  try {
    const ready = await broker.ready
    if (interruptedBy !== undefined) return exitCodeOf(null, interruptedBy)
    if (ready === undefined) return 1
    if (ready.console !== null) process.stderr.write(`odradek: the console is at ${ready.console}\n`)
    running = startCommand(command, variablesOf(ready.nodes, ready.schemaRegistry, ready.clientDir))
    const code = await Promise.race([running.ended, broker.ended.then(() => undefined)])
    await endTree(running.tree, GRACE_MS)
    if (code === undefined) throw new RunError('The broker has ended before the command, so the command was stopped.')
    broker.stop()
    return code || (await broker.ended)
  } finally {
    broker.stop()
    await broker.ended
  }
}

function startBroker(flags: readonly string[]): Broker {
  const child = fork(process.argv[1]!, ['start', '--owned', ...flags], {
    stdio: ['pipe', 'pipe', 'inherit', 'ipc'],
    detached: true,
  })
  const ended = new Promise<number>((resolve) => {
    child.once('exit', (code, signal) => resolve(exitCodeOf(code, signal))).once('error', () => resolve(1))
  })
  const line = new Promise<string>((resolve) => createInterface({ input: child.stdout! }).once('line', resolve))
  return {
    ready: Promise.race([line.then((text) => JSON.parse(text) as Ready), ended.then(() => undefined)]),
    ended,
    stop: () => void child.stdin!.destroy(),
  }
}

interface Command {
  readonly tree: ProcessTree
  /** Resolves with the exit code, and rejects if the command cannot be started. */
  readonly ended: Promise<number>
  pass(signal: Signal): void
}

/** Starts the command in the process group of this process, where it may use the terminal. */
function startCommand([program = '', ...words]: readonly string[], variables: Record<string, string>): Command {
  const mark = randomUUID()
  const child = spawn(program, words, { env: { ...process.env, ...variables, ODRADEK_RUN: mark }, stdio: 'inherit' })
  const hasExited = () => child.pid === undefined || child.exitCode !== null || child.signalCode !== null
  const tree = markedTree(child.pid ?? -1, hasExited, `ODRADEK_RUN=${mark}`)
  return {
    tree,
    ended: new Promise((resolve, reject) => {
      child.once('exit', (code, signal) => resolve(exitCodeOf(code, signal)))
      child.once('error', (cause) => reject(new RunError(whyNotStarted(program, cause), { cause })))
    }),
    pass(signal) {
      // A terminal sends the signals of its keys to the command too, and a second one would force many programs to quit.
      const isFromKeys = (signal === 'SIGINT' || signal === 'SIGQUIT') && [0, 1, 2].some((fd) => isatty(fd))
      if (!isFromKeys) tree.signal(signal)
    },
  }
}

/** Returns the exit code as a shell does. */
const exitCodeOf = (code: number | null, signal: NodeJS.Signals | null): number =>
  code ?? 128 + constants.signals[signal!]
