const MAX_WARNINGS = 100
const warned = new Set<string>()

/** Emits a warning of the process, unless one about the same `subject` has been emitted. */
export function warnOnce(subject: string, message: string): void {
  if (warned.has(subject) || warned.size === MAX_WARNINGS) return
  warned.add(subject)
  process.emitWarning(message, 'OdradekWarning')
}
