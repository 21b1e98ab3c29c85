/**
 * A failure of the outside world or of the user's input, as opposed to a bug. Its message is written for users, so the
 * program prints it without a stack.
 */
export abstract class ExpectedError extends Error {}
