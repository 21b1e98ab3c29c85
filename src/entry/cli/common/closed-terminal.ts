import { closeSync } from 'node:fs'
import { isatty } from 'node:tty'

/** At exit, Node restores the modes of a terminal, and crashes if that has hung up. It skips closed descriptors. */
export function surviveClosedTerminal(): void {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd))
  process.once('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd)
  })
}
