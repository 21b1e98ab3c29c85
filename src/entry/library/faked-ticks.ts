import { runInThisContext } from 'node:vm'
import { ConfigError } from '../../node/config/config-sources.ts'

/**
 * Throws a ConfigError if fake timers have replaced `process.nextTick`. The sockets of Node.js call that function, so
 * the broker would hang during startup. Jest's fake timers pass this check: they change only Jest's own copy of
 * `process`, which the sockets do not use.
 */
export function refuseFakedTicks(): void {
  if (!runInThisContext("'clock' in (globalThis.process?.nextTick ?? {})")) return
  throw new ConfigError(
    "process.nextTick is faked, so no socket works in this process: leave 'nextTick' out of the option toFake of the fake timers",
  )
}
