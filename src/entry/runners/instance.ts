// Gives the three forms of a service one shape.
import type { TestRun } from '../../tools/controls/test-run.ts'
import type { Running } from '../library/common.ts'
import type { ServiceOption, Variables } from './fixture-types.ts'
import { isIdleAt, whyNoAnswer } from './ready-url.ts'

export interface InstanceHost {
  readonly running: Running
  readonly run: TestRun
  /** Those of the fixture's own `env`. */
  readonly variables: Variables
}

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
    /** Returns the last part, for a report. */
    output(): string
    beginTest(): void
    /** Makes its present children end too if the test's process dies. */
    noteChildren(): void
  }
}

const disposalOf = (value: unknown): (() => unknown) | undefined =>
  (value as Partial<AsyncDisposable> | undefined)?.[Symbol.asyncDispose]?.bind(value)

export async function startInstance(
  name: string,
  option: ServiceOption<Running>,
  host: InstanceHost,
  onExit: () => void,
): Promise<Instance> {
  const { running } = host
  if (typeof option === 'function') {
    const value = await option(running)
    const stop = typeof value === 'function' ? value : disposalOf(value)
    if (stop) return { value, stop }
    throw new TypeError(`services: ${name} must return a function that stops it, such as () => consumer.disconnect()`)
  }
  if (option.command !== undefined) return (await import('./command.ts')).startCommand(name, option, host, onExit)
  const value = await option.start(running)
  // An application of Express is a function too, but has parameters.
  const returned = option.idle && typeof value === 'function' && value.length === 0 ? () => value() : undefined
  return { value, stop: option.stop ? () => option.stop!(value) : (disposalOf(value) ?? returned) }
}

export const idleOf = (option: ServiceOption<Running>) => (typeof option === 'function' ? undefined : option.idle)

/** Asks the option `idle` once. */
export function askIdle(option: ServiceOption<Running>, { value }: Instance, running: Running): unknown {
  const idle = idleOf(option)!
  return idle === true || (typeof idle === 'function' ? idle(value as never, running) : isIdleAt(idle))
}

/** Asks the option `ready` once. */
export async function whyNotReady(
  option: ServiceOption<Running>,
  { value }: Instance,
  running: Running,
): Promise<string | undefined> {
  const ready = typeof option === 'function' ? undefined : option.ready
  if (ready === undefined) return undefined
  if (typeof ready !== 'function') return whyNoAnswer(ready)
  try {
    const result = await ready(value as never, running)
    return result || result === undefined ? undefined : `ready returns ${result}`
  } catch (error) {
    return `ready fails with ${error}`
  }
}
