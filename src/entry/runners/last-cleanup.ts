// Cleans up after a test process that dies without running its hooks, as the workers of most runners do at Ctrl+C. A shell
// outside its process group waits for the end of a pipe. On Windows, Ctrl+C reaches the commands through their console.
import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'

/** Returns what calls the cleanup off. */
function afterDeath(script: string, argument: string): () => void {
  if (process.platform === 'win32') return () => {}
  try {
    const shell = spawn('/bin/sh', ['-c', `read -r line || { ${script}; }`, 'sh', argument], {
      cwd: '/',
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    })
    shell.on('error', () => {}).unref()
    const pipe = (shell.stdin as Socket).on('error', () => {}).unref()
    return () => void pipe.end('\n')
  } catch {
    // Node's permission model may forbid processes, and the fixture works without this one.
    return () => {}
  }
}

export const endGroupAfterDeath = (pid: number): (() => void) =>
  afterDeath('kill -s TERM -- "-$1" && sleep 1; kill -s KILL -- "-$1"', String(pid))

export const removeAfterDeath = (dir: string): (() => void) => afterDeath('rm -rf -- "$1"', dir)
