// All that the REST API needs of the formats. Arguments and results are plain data, so a job can run on any thread.
import { checkSize, parseTexts, type SchemaTexts } from '../formats/parse.ts'
import { describeIncompatibility, SchemaError, SchemaTooLargeError } from '../formats/schema.ts'

const JOBS = {
  /** Returns the text to store. */
  print({ schema, normalize }: { schema: SchemaTexts; normalize: boolean }): string {
    const parsed = parseTexts(schema)
    const text = normalize ? parsed.normalText() : parsed.text
    // Indentation and full names add to a text, and what is stored must be parsed again.
    checkSize({ ...schema, text }, ' when printed')
    return text
  },

  serialize: ({ schema }: { schema: SchemaTexts }): string => parseTexts(schema).serialized(),

  /** Returns why the schema cannot read the data of the old schema (`backward`), and the reverse (`forward`). */
  compare(job: { schema: SchemaTexts; old: SchemaTexts; backward: boolean; forward: boolean }) {
    const [schema, old] = [parseTexts(job.schema), parseTexts(job.old)]
    return {
      backward: job.backward ? schema.incompatibilities(old).map(describeIncompatibility) : [],
      forward: job.forward ? old.incompatibilities(schema).map(describeIncompatibility) : [],
    }
  },
}

export type JobName = keyof typeof JOBS
export type JobInput<Name extends JobName> = Parameters<(typeof JOBS)[Name]>[0]
export type JobResult<Name extends JobName> = ReturnType<(typeof JOBS)[Name]>

export interface Job {
  readonly name: JobName
  readonly input: JobInput<JobName>
}

/** An error loses its class on the way between threads. */
export type Outcome = { readonly result: unknown } | { readonly invalid: string; readonly isTooLarge: boolean }

export function outcomeOf({ name, input }: Job): Outcome {
  try {
    return { result: JOBS[name](input as never) }
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error
    return { invalid: error.message, isTooLarge: error instanceof SchemaTooLargeError }
  }
}
