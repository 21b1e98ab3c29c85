/** The error for a broken invariant, which is a bug. The node must stop, because its state cannot be trusted. */
export class AssertionFailure extends Error {
  override name = 'AssertionFailure'
}

/**
 * Throws an AssertionFailure if an invariant does not hold. The check also runs in production.
 * @param message the error text; pass a function on hot paths, so that the text is built only on failure
 */
export function assert(condition: unknown, message: string | (() => string)): asserts condition {
  if (!condition) throw new AssertionFailure(typeof message === 'string' ? message : message())
}

/** Asserts that a branch is unreachable, such as the default case of an exhaustive switch. Throws if it is reached. */
export function unreachable(value: never): never {
  throw new AssertionFailure(`unreachable: ${String(value)}`)
}
