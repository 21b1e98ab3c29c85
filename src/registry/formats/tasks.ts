import { Budget, MAX_COMPARISON_STEPS, MAX_DECLARATIONS, MAX_INCOMPATIBILITIES, MAX_VALUE_STEPS } from './limits.ts'
import { type Incompatibility, type Schema, SchemaTooLargeError, ValueError } from './schema.ts'

// This file limits how much work may be spent on parsing a schema, comparing two schemas, and decoding or encoding a
// value. The limits apply to every schema format.

export const tooManyDeclarations = (): Error =>
  new SchemaTooLargeError(`the schema and its references have more than ${MAX_DECLARATIONS} declarations`)

export const declarationBudget = (): Budget => new Budget(MAX_DECLARATIONS, tooManyDeclarations)

export const valueBudget = (): Budget =>
  new Budget(MAX_VALUE_STEPS, (excess) => new ValueError(`the value ${excess} with this schema`))

/**
 * Limits the size of an example value that is generated from a schema. One step is roughly one field or value in the
 * example. A larger example would be too long for a user to edit.
 */
const MAX_SAMPLE_STEPS = 20_000

/**
 * Limits the nesting in an example value that is generated from a schema. Beyond this depth, the example leaves
 * optional fields and lists empty.
 */
export const MAX_SAMPLE_DEPTH = 4

export const sampleBudget = (): Budget =>
  new Budget(MAX_SAMPLE_STEPS, (excess) => new ValueError(`an example for this schema ${excess}`))

class TooComplex extends Error {}

/**
 * Runs a compatibility check between two schemas. The schemas count as incompatible if their formats differ, or if the
 * check exceeds its work budget.
 */
export function compare<S extends Schema>(
  reader: S,
  writer: Schema,
  run: (writer: S, budget: Budget) => readonly Incompatibility[],
): Incompatibility[] {
  if (reader.type !== writer.type) {
    const reason = `a schema of type ${reader.type} cannot read data of type ${writer.type}`
    return [{ code: 'SCHEMA_TYPE_CHANGED', path: 'schemaType', reason }]
  }
  try {
    const budget = new Budget(MAX_COMPARISON_STEPS, (excess) => new TooComplex(`the comparison ${excess}`))
    return run(writer as S, budget).slice(0, MAX_INCOMPATIBILITIES)
  } catch (error) {
    // A ValueError is possible here because a compatibility check validates the values of an `enum` against a schema.
    // That validation throws if the schema has a `pattern` that cannot be evaluated.
    if (error instanceof TooComplex || error instanceof ValueError)
      return [{ code: 'TOO_COMPLEX', path: 'schema', reason: error.message }]
    throw error
  }
}
