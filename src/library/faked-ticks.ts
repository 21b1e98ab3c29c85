import { runInThisContext } from 'node:vm'
import { ConfigError } from '../node/config/config-sources.ts'

/**
 * Refuses a start that would hang: Node's own sockets call `process.nextTick`. Jest fakes only its copy of `process`,
 * which does no harm.
 */
export function refuseFakedTicks(): void {
  if (!runInThisContext("'clock' in (globalThis.process?.nextTick ?? {})")) return
  throw new ConfigError(
    "process.nextTick is faked, so no socket works in this process: leave 'nextTick' out of the option toFake of the fake timers",
  )
}
