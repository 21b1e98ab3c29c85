// A thread that kills its process after an endless loop. Each message sets a new limit, in milliseconds of CPU time.
import { parentPort } from 'node:worker_threads'

export function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

let check: NodeJS.Timeout | undefined
parentPort?.on('message', (limitMs: number) => {
  clearInterval(check)
  check = setInterval(() => cpuMs() > limitMs && process.kill(process.pid, 'SIGKILL'), 250)
})
