// Passes signals on to a command that shares the process group of this process, so that it gets each of them once.
//
// A signal to the group, such as Ctrl+C, reaches the command by itself, and a second one would make many programs quit
// in mid-shutdown. Node does not tell to whom a signal was addressed. So a shell joins the group as a witness: what it
// gets too was sent to the group.
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { setImmediate as afterPoll, setTimeout as sleep } from 'node:timers/promises'
import { isInOwnGroup, send } from './process-tree.ts'

const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']
export const RELAYED_SIGNALS: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? STOP_SIGNALS : [...STOP_SIGNALS, 'SIGUSR1', 'SIGUSR2', 'SIGALRM']

/** Signals of one kind count as one within this time: `timeout`, npm and systemd address processes one by one. */
const SAME_SIGNAL_MS = 50
/**
 * How long after a stop signal the processes of the command may be in their shutdown. All of them have got a signal to
 * the group. One to the command alone they have got only if it has passed it on.
 */
const SHUTDOWN_MS = { ofGroup: 10_000, ofCommand: 2000 } as const

/**
 * Prints the name of each signal, and answers each line with an empty one, after the names that are due. A line has the
 * pid of the command, which the witness kills if its input ends first: SIGKILL cannot be passed on otherwise.
 */
const WITNESS = `
for name; do trap "echo SIG$name; signalled=1" $name; done
while signalled=; do
  if read -r line; then pid=$line; echo; elif [ -z "$signalled" ]; then break; fi
done
[ -z "$pid" ] || kill -KILL $pid`

/** A signal, and which processes have got it so far. */
interface Arrival {
  readonly at: Set<'self' | 'witness'>
  readonly settled: Promise<void>
}

export class SignalRelay {
  readonly #arrivals = new Map<NodeJS.Signals, Arrival>()
  readonly #awaitedAnswers: (() => void)[] = []
  #witness: ChildProcess | undefined
  #pid: number | undefined
  #shutdownEndsMs = 0

  /** The time for which a further signal could still interrupt a shutdown that an earlier one has begun. */
  get shutdownLeftMs(): number {
    return Math.max(0, this.#shutdownEndsMs - performance.now())
  }

  /** Starts the witness. On a system without a shell, every signal is passed on. */
  async open(): Promise<void> {
    if (process.platform === 'win32') return
    const names = RELAYED_SIGNALS.map((signal) => signal.slice('SIG'.length))
    // Its command line lacks our name, since a kill by that name would otherwise look like a signal to the group.
    const witness = spawn('/bin/sh', ['-c', WITNESS, 'sh', ...names], {
      env: {},
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    const onGone = () => {
      this.#witness = undefined
      for (const resolve of this.#awaitedAnswers.splice(0)) resolve()
    }
    this.#witness = witness.once('error', onGone).once('close', onGone)
    witness.stdin.on('error', () => {})
    createInterface({ input: witness.stdout }).on('line', (line) =>
      line === '' ? this.#awaitedAnswers.shift()?.() : this.#note(line as NodeJS.Signals, 'witness'),
    )
    await this.#askWitness()
  }

  /** @param commandPid undefined once the command has exited */
  attach(commandPid: number | undefined): void {
    this.#pid = commandPid
    void this.#askWitness()
  }

  /** Takes a signal that this process has got. On Windows it came from the console, which tells the command too. */
  pass(signal: NodeJS.Signals): void {
    if (process.platform !== 'win32') this.#note(signal, 'self')
  }

  /** Ends the witness. The signals that came before are still passed on, and count for `shutdownLeftMs`. */
  async close(): Promise<void> {
    await this.#askWitness()
    await Promise.all([...this.#arrivals.values()].map(({ settled }) => settled))
    this.#pid = undefined
    await this.#askWitness()
    this.#witness?.stdin?.end()
  }

  #note(signal: NodeJS.Signals, at: 'self' | 'witness'): void {
    if (!this.#arrivals.has(signal)) this.#arrivals.set(signal, { at: new Set(), settled: this.#settle(signal) })
    this.#arrivals.get(signal)!.at.add(at)
  }

  async #settle(signal: NodeJS.Signals): Promise<void> {
    await sleep(SAME_SIGNAL_MS)
    await this.#askWitness()
    const { at } = this.#arrivals.get(signal)!
    this.#arrivals.delete(signal)
    if (!at.has('self')) return
    const isToGroup = at.has('witness')
    const endsMs = performance.now() + (isToGroup ? SHUTDOWN_MS.ofGroup : SHUTDOWN_MS.ofCommand)
    if (STOP_SIGNALS.includes(signal)) this.#shutdownEndsMs = Math.max(this.#shutdownEndsMs, endsMs)
    // A command such as `timeout` moves to a group of its own.
    const pid = this.#pid
    if (pid !== undefined && !(isToGroup && isInOwnGroup(pid))) send(pid, signal)
  }

  /** Resolves when the witness, and this process, have reported the signals that they have got until now. */
  async #askWitness(): Promise<void> {
    if (this.#witness === undefined) return
    this.#witness.stdin!.write(`${this.#pid ?? ''}\n`)
    await new Promise<void>((resolve) => this.#awaitedAnswers.push(resolve))
    await afterPoll()
  }
}
