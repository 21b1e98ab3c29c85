const HOUR_MS = 3_600_000

/**
 * Keeps the process running until the returned function is called. The system's timers and the HTTP servers do not, so
 * a command that waits only for them would end in silence, with exit code 0.
 */
export function keepAlive(): () => void {
  const interval = setInterval(() => {}, HOUR_MS)
  return () => clearInterval(interval)
}
