import type { WaitOptions } from '../local-cluster/types.ts'
import { WaitTimeout } from '../local-cluster/waits.ts'

/**
 * Gives the errors of an asynchronous control the stack of its call, so that a test runner shows the line of the test. An
 * error that arises in a timer has no such frame of its own.
 */
export function withCallSite<Args extends unknown[], Result>(
  control: (...args: Args) => Promise<Result>,
): (...args: Args) => Promise<Result> {
  return function called(...args: Args): Promise<Result> {
    const site: { stack?: string } = {}
    Error.captureStackTrace(site, called)
    return control(...args).catch((error: Error) => {
      // The reason of a signal belongs to its owner, and may end many waits.
      if (args.some((one) => (one as WaitOptions | undefined)?.signal?.reason === error)) throw error
      const frames = String(site.stack).replace(/^.*/, '')
      // The frames of another error may be of the test too, as when its predicate has thrown.
      if (error instanceof WaitTimeout) error.stack = `${error.name}: ${error.message}${frames}`
      else if (typeof error?.stack === 'string') Reflect.set(error, 'stack', error.stack + frames)
      throw error
    })
  }
}

/** Applies `withCallSite` to the functions of an object, all of which must return promises. */
export const withCallSites = <Controls extends object>(controls: Controls): Controls =>
  Object.fromEntries(
    Object.entries(controls).map(([name, member]) => [
      name,
      typeof member === 'function' ? withCallSite(member) : member,
    ]),
  ) as Controls
