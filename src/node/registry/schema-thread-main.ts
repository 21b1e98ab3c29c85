// The program of the thread that parses and compares schemas.
import { parentPort } from 'node:worker_threads'
import { type Job, outcomeOf } from '../../registry/jobs/jobs.ts'

const IDLE_MS = 10_000

const port = parentPort!
const idle = setTimeout(() => port.postMessage('idle'), IDLE_MS)
port.on('message', (job: Job) => {
  port.postMessage(outcomeOf(job))
  idle.refresh()
})
