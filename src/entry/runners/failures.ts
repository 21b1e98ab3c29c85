// Puts a fixture's verdict into the errors that a test runner prints.

/** Why a test has failed, to be shown in the runner's report. */
export interface Verdict {
  /** Says which services have crashed, or what a strict test is in doubt of. It is set only if the test has passed otherwise. */
  readonly crash: string | undefined
  readonly report: string
}

/** Returns an error whose stack is only its text, since no line of the test has caused it. */
export function errorOf({ crash, report }: Verdict): Error {
  const error = new Error(crash === undefined ? report : `${crash}\n\n${report}`)
  return Object.assign(error, { stack: `Error: ${error.message}` })
}

/**
 * Appends the report to the message of a test's error, and to that message in its stack. Some readers of JUnit files show
 * only a test's first error. Returns false if the test has thrown something else.
 */
export function attach(thrown: unknown, { report }: Verdict): boolean {
  const error = thrown as { message?: unknown; stack?: unknown } | null | undefined
  if (typeof error?.message !== 'string' || typeof error.stack !== 'string') return false
  const { message, stack } = error
  const found = message === '' ? -1 : stack.indexOf(message)
  const end = found < 0 ? stack.search(/\n +at |$/) : found + message.length
  const added = `\n\n${report}\n`
  return (
    Reflect.set(error, 'stack', stack.slice(0, end) + added + stack.slice(end)) &&
    Reflect.defineProperty(error, 'message', { value: message + added, writable: true, configurable: true })
  )
}
