// Gives the three forms of a service one shape.
import type { Running } from '../library/common.ts'
import type { ServiceOption, Variables } from './fixture-types.ts'

const ANSWER = { method: 'GET', headers: {}, timeoutMs: 10_000, maxBytes: 16 << 20 }

/** One start of a service. */
export interface Instance {
  /** What a test gets as `instance`. */
  readonly value: unknown
  /** Undefined if nothing can stop it. */
  readonly stop: (() => unknown) | undefined
  readonly process?: {
    kill(): Promise<void>
    /** Says how it has ended by itself. */
    exit(): string | undefined
    output(): string
  }
}

const disposalOf = (value: unknown): (() => unknown) | undefined =>
  (value as Partial<AsyncDisposable> | undefined)?.[Symbol.asyncDispose]?.bind(value)

export async function startInstance(
  name: string,
  option: ServiceOption<Running>,
  running: Running,
  variables: Variables,
  onExit: () => void,
): Promise<Instance> {
  if (typeof option === 'function') {
    const value = await option(running)
    const stop = typeof value === 'function' ? value : disposalOf(value)
    if (stop) return { value, stop }
    throw new TypeError(`services: ${name} must return a function that stops it, such as () => consumer.disconnect()`)
  }
  if (option.command !== undefined)
    return (await import('./command.ts')).startCommand(option, running, variables, onExit)
  const value = await option.start(running)
  return { value, stop: option.stop ? () => option.stop!(value) : disposalOf(value) }
}

/** Asks the option `ready` once. */
export async function whyNotReady(
  option: ServiceOption<Running>,
  { value }: Instance,
  running: Running,
): Promise<string | undefined> {
  const ready = typeof option === 'function' ? undefined : option.ready
  if (ready === undefined) return undefined
  try {
    if (typeof ready === 'function') {
      const result = await ready(value as never, running)
      return result || result === undefined ? undefined : `ready returns ${result}`
    }
    const { status } = await (await import('../../base/system/read-url.ts')).exchangeHttp(new URL(ready), ANSWER)
    return status < 500 ? undefined : `${ready} answers with the status ${status}`
  } catch (error) {
    return `${typeof ready === 'function' ? 'ready' : ready} fails with ${error}`
  }
}
