import { AssertionFailure } from '../base/assert.ts'

/** Reports failed assertions to `onFatal`, which stops the node. Callers such as connections only log an error. */
export function reportFailedAssertions<Args extends unknown[], Result>(
  handle: (...args: Args) => Promise<Result>,
  onFatal: (cause: unknown) => void,
): (...args: Args) => Promise<Result> {
  const report = (error: unknown): never => {
    if (error instanceof AssertionFailure) onFatal(error)
    throw error
  }
  return (...args) => handle(...args).catch(report)
}
