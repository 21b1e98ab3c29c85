import { parsePlainStart } from './plain-start.ts'
import { start } from './start.ts'

/** Errors whose message is written for users; all others are printed with their stack. */
const EXPECTED = new Set([
  'CommandError',
  'ConfigError',
  'DiskError',
  'LogDirError',
  'NetworkError',
  'PeerError',
  'ProtocolError',
  'QuorumError',
])

/** Runs the command in `args`. Resolves to false, with the error on standard error, if it failed. */
export async function runProgram(args: readonly string[]): Promise<boolean> {
  try {
    const plain = parsePlainStart(args)
    if (plain !== undefined) await start(plain)
    else await (await import('./program.ts')).createProgram(args).parseAsync()
    return true
  } catch (thrown) {
    const error = thrown as Error
    process.stderr.write(`odradek: ${EXPECTED.has(error.name) ? error.message : (error.stack ?? error.message)}\n`)
    return false
  }
}
