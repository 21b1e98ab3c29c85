import type { TimeSlicer } from '../../base/scheduling/time-slicer.ts'
import { CODE, invalidSchema, RegistryError } from '../errors.ts'
import { type SchemaTexts, sizeOf, textsOf } from '../formats/parse.ts'
import { SchemaError, type SchemaSource, SchemaTooLargeError } from '../formats/schema.ts'
import type { JobThread } from '../ports.ts'
import type { RegistryState } from '../state.ts'
import { type Job, type JobInput, type JobName, type JobResult, outcomeOf } from './jobs.ts'

/**
 * Avro schemas up to this total size are processed on the main thread. Avro needs no third-party library, so a job this
 * small finishes sooner than a worker thread could start.
 */
const MAX_SMALL_BYTES = 10_000

/** Runs the jobs that parse and compare schemas, without delaying the broker's Kafka clients. */
export class JobRunner {
  readonly #slicer: TimeSlicer
  readonly #thread: JobThread

  constructor(slicer: TimeSlicer, thread: JobThread) {
    this.#slicer = slicer
    this.#thread = thread
  }

  /** Runs a job, and returns its result. @throws RegistryError for an invalid schema */
  async run<Name extends JobName>(name: Name, input: JobInput<Name>): Promise<JobResult<Name>> {
    const job = { name, input }
    const outcome = await (isSmall(job) ? this.#slicer.run(() => outcomeOf(job)) : this.#thread.run(job))
    if ('invalid' in outcome) throw refusal(outcome.invalid, outcome.isTooLarge)
    return outcome.result as JobResult<Name>
  }
}

function isSmall({ input }: Job): boolean {
  const schemas = 'old' in input ? [input.schema, input.old] : [input.schema]
  const bytes = schemas.reduce((sum, schema) => sum + sizeOf(schema), 0)
  return bytes <= MAX_SMALL_BYTES && schemas.every(({ type }) => type === 'AVRO')
}

/**
 * Returns the text of a schema together with the texts of the stored schemas that it refers to. Throws a RegistryError
 * if a reference cannot be resolved, or if the texts together exceed the size limit for a schema.
 */
export function textsIn(state: RegistryState, source: SchemaSource): SchemaTexts {
  try {
    return textsOf(source, ({ subject, version }) => state.find(subject, version, true))
  } catch (error) {
    throw error instanceof SchemaError ? refusal(error.message, error instanceof SchemaTooLargeError) : error
  }
}

const refusal = (reason: string, isTooLarge: boolean): RegistryError =>
  isTooLarge ? new RegistryError(CODE.TOO_LARGE, `Invalid schema: ${reason}`) : invalidSchema(reason)
