/**
 * True once standard output has emitted an error. This flag is needed because `process.stdout.destroyed` stays false
 * when the pipe closes.
 */
let isClosed = false
process.stdout.on('error', () => {
  isClosed = true
})

/**
 * Makes a failed write to stdout (on a full disk, for example) print an error and set the exit code to 1. A closed pipe
 * is not an error, since readers such as `head` quit early.
 */
export function reportOutputFailure(): void {
  process.stdout.once('error', ({ code, message }: NodeJS.ErrnoException) => {
    if (code === 'EPIPE') return
    process.stderr.write(`odradek: Standard output cannot be written: ${message}.\n`)
    process.exitCode = 1
  })
}

/** Returns true once a write to standard output has failed. */
export const isOutputClosed = (): boolean => isClosed

/** Writes data to standard output. Resolves when the stream has accepted the data or has been closed. */
export async function writeOut(data: Buffer): Promise<void> {
  if (isClosed || process.stdout.write(data)) return
  await new Promise<void>((resolve) => {
    const done = () => {
      process.stdout.off('drain', done).off('error', done)
      resolve()
    }
    process.stdout.on('drain', done).on('error', done)
  })
}
