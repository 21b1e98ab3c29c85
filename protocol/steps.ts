/**
 * A long computation without I/O, written as a generator so that the caller can do other work between the steps. Each
 * step yields the number of bytes that it has read or decompressed. The caller can abandon the computation and free its
 * memory by breaking out of the `for` loop over the generator, or by calling the generator's `return` method.
 */
export type Steps<Result> = Generator<number, Result, void>

/** Runs a stepwise computation to its end without pausing, and returns its result. */
export function runSteps<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}
