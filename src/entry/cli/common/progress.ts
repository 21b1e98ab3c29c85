/** Overwrites the progress line on the terminal. Prints nothing if standard error is not a terminal. */
export function progress(text: string, { last = false } = {}): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${text}${last ? '\n' : ''}`)
}

/** Prints a warning line about a problem that does not make the command fail. */
export function warn(text: string): void {
  process.stderr.write(`${process.stderr.isTTY ? '\r\u001b[K' : ''}odradek: ${text}\n`)
}
