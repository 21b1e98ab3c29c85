// This file defines the jobs that parse and compare schemas for the REST API. Their arguments and results are plain
// data, so a job can run on any thread.
import { isDeepStrictEqual } from 'node:util'
import { checkSize, parseTexts, type SchemaTexts } from '../formats/parse.ts'
import { roundedText } from '../formats/rounded-text.ts'
import { describeIncompatibility, type Schema, SchemaError, SchemaTooLargeError } from '../formats/schema.ts'

/** The result of parsing a schema and printing it again in the registry's own formatting. */
export interface Printed {
  /** The reformatted schema, as the registry writes it to the `_schemas` topic. */
  readonly text: string
  /**
   * The schema text after a round trip through JSON.parse and JSON.stringify, which turns `1.0` into `1`, for example.
   * Older records in `_schemas` store schemas in this form.
   */
  readonly roundedText: string
  /** If set, the schema must not be registered as a new version, and this text says why. */
  readonly objection: string | undefined
  readonly hasShiftedIndexes: boolean
}

/**
 * Caches the parsed schema from the last compatibility check. The cache helps because, at a compatibility level such as
 * BACKWARD_TRANSITIVE, the same new schema is checked against many older versions.
 */
let lastCompared: { readonly texts: SchemaTexts; readonly schema: Schema } | undefined

const JOBS = {
  print({ schema, normalize }: { schema: SchemaTexts; normalize: boolean }): Printed {
    const parsed = parseTexts(schema)
    const text = normalize ? parsed.normalText() : parsed.text
    // Check the size again, because the registry stores the reformatted schema and must be able to parse it later.
    // Indentation and fully qualified names can make the reformatted text longer than the original.
    checkSize({ ...schema, text }, ' when printed')
    return {
      text,
      roundedText: schema.type === 'PROTOBUF' ? text : roundedText(text),
      objection: parsed.objection?.(),
      hasShiftedIndexes: parsed.hasShiftedIndexes ?? false,
    }
  },

  printLoosely: ({ schema }: { schema: SchemaTexts }): string => parseTexts(schema).looseText(),

  serialize: ({ schema }: { schema: SchemaTexts }): string => parseTexts(schema).serialized(),

  /**
   * Compares a schema with an older one. In the result, `backward` lists the reasons why the new schema cannot read
   * data written with the old schema, and `forward` lists the reasons why the old schema cannot read data written with
   * the new one.
   */
  compare(job: { schema: SchemaTexts; old: SchemaTexts; backward: boolean; forward: boolean }) {
    if (!isDeepStrictEqual(lastCompared?.texts, job.schema))
      lastCompared = { texts: job.schema, schema: parseTexts(job.schema) }
    const [schema, old] = [lastCompared!.schema, parseTexts(job.old)]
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

/**
 * The result of a job, or the job's SchemaError. The error is stored as plain data, because an error object loses its
 * class when it is sent to another thread.
 */
export type Outcome = { readonly result: unknown } | { readonly invalid: string; readonly isTooLarge: boolean }

export function outcomeOf({ name, input }: Job): Outcome {
  try {
    return { result: JOBS[name](input as never) }
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error
    return { invalid: error.message, isTooLarge: error instanceof SchemaTooLargeError }
  }
}
