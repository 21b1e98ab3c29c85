// Implements `odradek run`. The broker is a child process in the mode of `start --owned`, so it ends even if this
// process is killed, and a Ctrl+C in the terminal reaches only the command.
import { fork } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { spawn } from 'cross-spawn'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { onNpmExit } from './npm-parent.ts'
import { isUnderNohup } from './process-shutdown.ts'
import { endTree, markedTree, type ProcessTree, waitForTree } from './process-tree.ts'
import type { Ready } from './ready-line.ts'
import { RELAYED_SIGNALS, SignalRelay } from './signal-relay.ts'
import { variablesOf, whyNotStarted } from './user-command.ts'

/** The time that processes which outlive the command get between SIGTERM and SIGKILL. */
const GRACE_MS = 5000
const FINDINGS_WITHIN_MS = 10_000

class RunError extends ExpectedError {}

/** An exit code, or the signal by which a process has died. */
type Ending = number | NodeJS.Signals

interface Broker {
  /** Resolves with undefined if the broker has ended before it was ready. It has then said why. */
  readonly ready: Promise<Ready | undefined>
  /** Resolves with 0 after a clean stop, and otherwise with 1. */
  readonly ended: Promise<number>
  /** Resolves with the text of the findings, or with '' if there are none or they take too long. */
  findings(): Promise<string>
  stop(): void
}

/** Returns how the command has ended, or 1 if the broker has failed. */
export async function runWithBroker(flags: readonly string[], words: readonly string[]): Promise<Ending> {
  const broker = startBroker(flags)
  const relay = new SignalRelay()
  const ignoresHangUp = isUnderNohup()
  let interruptedBy: NodeJS.Signals | undefined
  let onSignal = (signal: NodeJS.Signals) => {
    if (signal === 'SIGHUP' && ignoresHangUp) return
    interruptedBy = signal
    broker.stop()
  }
  for (const signal of RELAYED_SIGNALS) process.on(signal, () => onSignal(signal))
  // The signal that has ended npm may have reached the command already.
  onNpmExit(() => setTimeout(() => onSignal('SIGTERM'), relay.shutdownLeftMs).unref())
  try {
    const [ready] = await Promise.all([broker.ready, relay.open()])
    if (interruptedBy !== undefined || ready === undefined) return interruptedBy ?? 1
    if (ready.console !== null) process.stderr.write(`odradek: the console is at ${ready.console}\n`)
    // Node gives its children the default action for every signal.
    const line = ignoresHangUp ? ['nohup', ...words] : words
    const command = startCommand(line, variablesOf(ready.nodes, ready.schemaRegistry, ready.clientDir), relay)
    onSignal = (signal) => {
      if (signal !== 'SIGHUP' || !ignoresHangUp) interruptedBy = signal
      relay.pass(signal)
    }
    await Promise.race([command.ended, broker.ended])
    await relay.close()
    const impatience = new AbortController()
    onSignal = () => impatience.abort()
    await waitForTree(command.tree, relay.shutdownLeftMs, impatience.signal)
    const isStopped = command.isRunning()
    await endTree(command.tree, GRACE_MS)
    if (isStopped) throw new RunError('The broker has ended before the command, so the command was stopped.')
    const ending = await command.ended
    const isInterrupted = interruptedBy !== undefined || ending === 'SIGINT'
    const findings = ending === 0 || isInterrupted ? '' : await broker.findings()
    if (findings !== '')
      process.stderr.write(`odradek: the command has failed, and the broker has seen this:\n${findings}`)
    broker.stop()
    return ending || (await broker.ended)
  } finally {
    broker.stop()
    await Promise.all([broker.ended, relay.close()])
  }
}

function startBroker(flags: readonly string[]): Broker {
  // A module that NODE_OPTIONS preloads runs in the broker too, and may print or send anything.
  const child = fork(process.argv[1]!, ['start', '--owned', '--beside-command', ...flags], {
    stdio: ['pipe', 'ignore', 'inherit', 'ipc'],
    detached: true,
  })
  const ended = new Promise<number>((resolve) => {
    child.once('exit', (code) => resolve(code === 0 ? 0 : 1)).once('error', () => resolve(1))
  })
  const ready = new Promise<Ready>((resolve) => {
    child.on('message', (message: { odradekReady?: Ready } | null) => {
      if (message?.odradekReady) resolve(message.odradekReady)
    })
  })
  const findings = () =>
    new Promise<string>((resolve) => {
      child.on('message', (message: { odradekFindings?: string } | null) => {
        if (typeof message?.odradekFindings === 'string') resolve(message.odradekFindings)
      })
      child.send({ odradekAsks: 'findings' }, () => {})
      setTimeout(resolve, FINDINGS_WITHIN_MS, '').unref()
      void ended.then(() => resolve(''))
    })
  return {
    ready: Promise.race([ready, ended.then(() => undefined)]),
    ended,
    findings,
    stop: () => void child.stdin!.destroy(),
  }
}

interface Command {
  readonly tree: ProcessTree
  /** Rejects if the command cannot be started. */
  readonly ended: Promise<Ending>
  isRunning(): boolean
}

/** Starts the command in the process group of this process, where it may use the terminal. */
function startCommand(
  [program = '', ...words]: readonly string[],
  variables: Record<string, string>,
  relay: SignalRelay,
): Command {
  const mark = randomUUID()
  const child = spawn(program, words, { env: { ...process.env, ...variables, ODRADEK_RUN: mark }, stdio: 'inherit' })
  relay.attach(child.pid)
  child.once('exit', () => relay.attach(undefined))
  const hasExited = () => child.pid === undefined || child.exitCode !== null || child.signalCode !== null
  const tree = markedTree(child.pid ?? -1, hasExited, `ODRADEK_RUN=${mark}`)
  return {
    tree,
    ended: new Promise((resolve, reject) => {
      child.once('exit', (code, signal) => resolve(code ?? signal!))
      child.once('error', (cause) => reject(new RunError(whyNotStarted(program, cause), { cause })))
    }),
    // The event 'exit' comes a little after the process has ended.
    isRunning: () => tree.living().some(({ pid }) => pid === child.pid),
  }
}
