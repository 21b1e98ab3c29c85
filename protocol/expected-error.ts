/**
 * An error that is caused by the environment or by the user's input, and not by a bug. Its message is written for
 * users, so the program prints it without a stack trace.
 */
export abstract class ExpectedError extends Error {}
