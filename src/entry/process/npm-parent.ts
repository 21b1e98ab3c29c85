import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { isAlive } from '../../base/system/lock-holder.ts'

const CHECK_INTERVAL_MS = 1000
/**
 * Matches npm scripts that run the broker in the background or in a session of its own, so that the broker outlives
 * npm.
 */
const DETACHES = /(?:^|[^&>])&(?:[^&>]|$)|\b(?:nohup|setsid)\b/

/**
 * Calls `onGone` when the `npx` or `npm start` that launched this process has exited. A stop signal sent to npm never
 * reaches this process, because the shell between them does not forward it. This function therefore polls whether npm
 * is still alive.
 */
export function onNpmExit(onGone: () => void): void {
  const script = process.env.npm_lifecycle_script
  if (script === undefined || DETACHES.test(script) || process.platform === 'win32') return
  const parent = process.ppid
  const npm = npmAncestor(parent)
  if (npm === undefined) return
  const timer = setInterval(() => {
    if (process.ppid === parent && isAlive(npm)) return
    clearInterval(timer)
    onGone()
  }, CHECK_INTERVAL_MS).unref()
}

/**
 * Returns the pid of npm if npm started this process, either directly or through a shell. Returns undefined otherwise.
 */
function npmAncestor(parent: number): number | undefined {
  const { command, ppid } = lookUp(parent)
  if (isNpm(command)) return parent
  return /^\S*sh -c /.test(command) && isNpm(lookUp(ppid).command) ? ppid : undefined
}

const isNpm = (command: string): boolean => /^np[mx]\b/.test(command)

function lookUp(pid: number): { command: string; ppid: number } {
  try {
    if (process.platform === 'linux') {
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')
      return { command, ppid: Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]) }
    }
    const line = execFileSync('ps', ['-o', 'ppid=,args=', '-p', String(pid)], { encoding: 'utf8' })
    const [, ppid, command = ''] = /^\s*(\d+)\s+(.*)/.exec(line) ?? []
    return { command, ppid: Number(ppid) }
  } catch {
    return { command: '', ppid: 0 }
  }
}
