// This program runs in the worker threads started by thread.test.ts.
import { threadId, workerData } from 'node:worker_threads'
import { answerCalls } from '../../../src/base/system/thread.ts'

export type Question = 'id' | 'inherited' | 'never' | 'throw' | 'exit'

const ANSWERS: Record<Question, () => unknown> = {
  id: () => threadId,
  // Only a thread that runs from its source gets the cache.
  inherited: () => [...process.execArgv, ...Object.keys(process.env).filter((name) => name !== 'NODE_COMPILE_CACHE')],
  never: () => new Promise(() => {}),
  throw: () => Promise.reject(new RangeError('planted')),
  exit: () => process.exit(),
}

answerCalls((question: Question) => ANSWERS[question](), workerData?.idleMs)
