// Limits on the size of schemas and values, and on the work that they cause. docs/schema-registry.md lists them.

/**
 * The maximum total size of a schema and the schemas that it refers to. The limit roughly equals the maximum size of a
 * record in the `_schemas` topic.
 */
export const MAX_SCHEMA_BYTES = 1_000_000
/** Leaves room for UTF-16 and its byte-order mark. */
export const MAX_SCHEMA_FILE_BYTES: number = 2 * MAX_SCHEMA_BYTES + 2
export const MAX_REFERENCES = 200
/** The maximum nesting depth of a schema or a value. */
export const MAX_DEPTH = 200
/**
 * The maximum number of declarations in a schema and its references together. In Avro and Protobuf, a declaration is a
 * type, a field or an enum constant. In JSON Schema, it is a subschema.
 */
export const MAX_DECLARATIONS = 10_000
/** The work limit for one comparison of two schemas, in steps (see `Budget`). */
export const MAX_COMPARISON_STEPS = 200_000
/**
 * Limits the CPU work of decoding, encoding or validating one value. The unit is one small operation, as counted by
 * `Budget`.
 */
export const MAX_VALUE_STEPS = 1_000_000
/**
 * The maximum number of characters in the JSON text of a value. Without this limit, long field names in a schema could
 * turn a small record into gigabytes of text.
 */
export const MAX_JSON_LENGTH = 32 * 1024 * 1024
/** The maximum number of incompatibilities that one comparison of two schemas reports. */
export const MAX_INCOMPATIBILITIES = 20

/**
 * The maximum recursion depth while comparing schemas or processing a value. This limit is higher than the nesting
 * limit for schema text, because each reference to a named type and each `$ref` adds levels.
 */
const MAX_RECURSION = 3 * MAX_DEPTH

/**
 * Limits the work of one task, such as parsing or comparing schemas. It counts the task's steps and recursion depth,
 * and throws when either exceeds its limit.
 */
export class Budget {
  readonly #limit: number
  readonly #error: (excess: string) => Error
  #steps = 0
  #depth = 0

  /**
   * @param steps how many units of work the task may do
   * @param error creates the error to throw if the task does too much work or recurses too deeply. The callback
   *   receives a phrase for the error message, such as "takes more than 1000 steps".
   */
  constructor(steps: number, error: (excess: string) => Error) {
    this.#limit = steps
    this.#error = error
  }

  get isSpent(): boolean {
    return this.#steps > this.#limit
  }

  spend(steps = 1): void {
    this.#steps += steps
    if (this.isSpent) throw this.#error(`takes more than ${this.#limit} steps`)
  }

  /** Counts one unit of work against the limit, and increases the recursion depth by one. */
  enter(): void {
    this.spend()
    if (++this.#depth > MAX_RECURSION) throw this.#error(`leads more than ${MAX_RECURSION} levels deep`)
  }

  leave(): void {
    this.#depth--
  }
}
