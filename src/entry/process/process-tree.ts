import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { isAlive } from '../../base/system/lock-holder.ts'

const LOOK_AGAIN_MS = 50
/**
 * How long to wait for processes to disappear after SIGKILL. The wait needs a limit, because a process that belongs to
 * another user, such as root, cannot be killed.
 */
const KILLED_WITHIN_MS = 5000

interface LivingProcess {
  readonly pid: number
  readonly parent: number
  readonly group: number
}

/**
 * A child process together with all processes that it has started. For example, the tree of `npm run` includes a shell
 * and the script that the shell runs.
 */
export interface ProcessTree {
  living(): readonly LivingProcess[]
  /** Kills all processes of the tree, and does not wait for their end. */
  kill(): void
}

/**
 * Returns a handle for checking and killing a child process together with its descendants. Except on Windows, the child
 * must be the leader of its own process group.
 *
 * @param hasExited returns whether the child has exited, after which its pid may belong to another process
 */
export const processTree = (pid: number, hasExited: () => boolean): ProcessTree =>
  process.platform === 'win32' ? windowsTree(pid, hasExited) : unixTree(pid, hasExited)

/**
 * Like `processTree`, for a child in the process group of this process. Processes whose parent has exited are told from
 * the others of that group by `mark`, an entry of their environment. Daemons, which leave the group, are left alone.
 */
export function markedTree(pid: number, hasExited: () => boolean, mark: string): ProcessTree {
  if (process.platform === 'win32') return windowsTree(pid, hasExited)
  const living = (): LivingProcess[] => {
    const all = livingProcesses()
    // A child such as `timeout` makes a group of its own.
    const groups = [groupOf(process.pid, all), pid]
    const isRoot = (one: LivingProcess) =>
      (one.pid === pid && !hasExited()) || (groups.includes(one.group) && environmentOf(one.pid).includes(mark))
    const members = new Set(all.filter(isRoot))
    for (const member of members)
      for (const one of all) if (one.parent === member.pid && groups.includes(one.group)) members.add(one)
    return [...members]
  }
  return {
    living,
    kill() {
      for (const one of living()) send(one.pid, 'SIGKILL')
    },
  }
}

export function isInOwnGroup(pid: number): boolean {
  const all = livingProcesses()
  return groupOf(pid, all) === groupOf(process.pid, all)
}

const groupOf = (pid: number, all: readonly LivingProcess[]) => all.find((one) => one.pid === pid)?.group

/**
 * Ends the processes from the top, since a parent may stop its children in an order of its own. A process gets one
 * SIGTERM: when its parent has ended, or after half of `graceMs`. Resolves with false if SIGKILL was needed after
 * `graceMs`. Windows has no signals, so there the processes are killed at once.
 */
export async function endTree(tree: ProcessTree, graceMs: number): Promise<boolean> {
  if (process.platform === 'win32') return killTree(tree)
  const signalled = new Set<number>()
  const hasEnded = await pollUntil(graceMs, (waitedMs) => {
    const living = tree.living()
    for (const { pid, parent } of living) {
      const isLeftToParent = waitedMs < graceMs / 2 && living.some((one) => one.pid === parent)
      if (isLeftToParent || signalled.has(pid)) continue
      signalled.add(pid)
      send(pid, 'SIGTERM')
    }
    return living.length === 0
  })
  if (!hasEnded) await killTree(tree)
  return hasEnded
}

export function killTree(tree: ProcessTree): Promise<boolean> {
  tree.kill()
  return waitForTree(tree, KILLED_WITHIN_MS)
}

/** Waits for all processes to end, or for `abort`. Resolves with false if neither has happened in time. */
export const waitForTree = (tree: ProcessTree, withinMs: number, abort?: AbortSignal): Promise<boolean> =>
  pollUntil(withinMs, () => abort?.aborted || tree.living().length === 0)

async function pollUntil(withinMs: number, isDone: (waitedMs: number) => boolean): Promise<boolean> {
  for (let waitedMs = 0; !isDone(waitedMs); waitedMs += LOOK_AGAIN_MS) {
    if (waitedMs >= withinMs) return false
    await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS))
  }
  return true
}

const windowsTree = (pid: number, hasExited: () => boolean): ProcessTree => ({
  living: () => (!hasExited() && isAlive(pid) ? [{ pid, parent: process.pid, group: pid }] : []),
  kill() {
    if (!hasExited()) spawnSync('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore', windowsHide: true })
  },
})

/**
 * Tracks a child process and all its descendants on Unix. Remembers their process groups, because a process whose
 * parent has exited can be found only through its group.
 */
function unixTree(pid: number, hasExited: () => boolean): ProcessTree {
  let groups = new Set([pid])
  const living = (): LivingProcess[] => {
    const all = livingProcesses()
    const members = new Set(all.filter(({ group }) => groups.has(group)))
    // Find all descendants: for each process found so far, add its children and the other members of its process group.
    // The loop also visits the entries that are added to the Set while it runs.
    for (const member of members)
      for (const other of all) if (other.parent === member.pid || other.group === member.group) members.add(other)
    groups = new Set([...members].map(({ group }) => group))
    return [...members]
  }
  return {
    living,
    kill() {
      // Listing the processes takes a while, in which the command must not finish what the kill is meant to interrupt.
      if (!hasExited()) send(-pid, 'SIGSTOP')
      for (const group of new Set(living().map(({ group }) => group))) send(-group, 'SIGKILL')
    },
  }
}

/** Signals a process, or with a negative number a process group. */
export function send(target: number, name: NodeJS.Signals): void {
  try {
    process.kill(target, name)
  } catch {
    // The target no longer exists, or it belongs to another user.
  }
}

/** Returns a text that has the environment with which a process has started. It is empty for another user's process. */
function environmentOf(pid: number): string {
  if (process.platform !== 'linux') return spawnSync('ps', ['eww', '-p', String(pid)], { encoding: 'utf8' }).stdout
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1')
  } catch {
    return ''
  }
}

/** Lists the processes on this machine, except for zombies (processes that have exited but have not been reaped). */
function livingProcesses(): LivingProcess[] {
  const lines =
    process.platform === 'linux'
      ? readdirSync('/proc').flatMap(statLine)
      : spawnSync('ps', ['-A', '-o', 'pid=,state=,ppid=,pgid='], { encoding: 'utf8' }).stdout.trim().split('\n')
  return lines.flatMap((line) => {
    const [pid, state = 'Z', parent, group] = line.trim().split(/\s+/, 4)
    return state.startsWith('Z') ? [] : [{ pid: Number(pid), parent: Number(parent), group: Number(group) }]
  })
}

/**
 * Returns the line in /proc/<name>/stat without the command name: `['pid state ppid pgid ...']`. Returns [] if `name`
 * is not a pid or the file cannot be read.
 */
function statLine(name: string): string[] {
  if (!/^\d+$/.test(name)) return []
  try {
    return [readFileSync(`/proc/${name}/stat`, 'utf8').replace(/\(.*\)/s, '')]
  } catch {
    return []
  }
}
