import { systemTimers } from './time.ts'

const waiting: (() => void)[] = []

/**
 * Waits for a later iteration of the event loop, and resumes only one caller per iteration. Long-running tasks await
 * this before each step. A client request is then delayed by only one step at a time, however many such tasks are
 * running.
 */
export function ownLoopTurn(): Promise<void> {
  return new Promise((resolve) => {
    if (waiting.push(resolve) === 1) systemTimers.soon(resumeNext)
  })
}

function resumeNext(): void {
  waiting.shift()!()
  if (waiting.length > 0) systemTimers.soon(resumeNext)
}
