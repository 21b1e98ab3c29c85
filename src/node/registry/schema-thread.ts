import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'
import { Thread } from '../../base/system/thread.ts'
import type { Job, Outcome } from '../../registry/jobs/jobs.ts'
import type { JobThread } from '../../registry/ports.ts'

/**
 * A worker thread that parses and compares schemas, one job at a time. It starts on demand, and ends when it is idle or
 * has failed.
 */
class SchemaThread implements JobThread {
  readonly #thread = new Thread<Job, Outcome>({ name: 'schema', unbundled: 'node/registry/schema-thread-main.ts' })
  readonly #jobs = new OrderedTasks<'all'>()

  /**
   * Runs a job on the worker thread. Jobs are handed over one at a time to save memory, because handing over a job
   * copies all of its schemas.
   */
  run(job: Job): Promise<Outcome> {
    return this.#jobs.run('all', () => this.#thread.call(job))
  }
}

/**
 * All registries of a process share this thread, so that a test with many brokers loads the schema libraries only once.
 */
export const schemaThread: JobThread = new SchemaThread()
