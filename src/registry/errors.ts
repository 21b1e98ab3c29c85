import { ExpectedError } from '../../protocol/expected-error.ts'

/**
 * The values of `error_code` in the REST API's error responses. The first three digits of a code are its HTTP status.
 */
export const CODE = {
  SUBJECT_NOT_FOUND: 40401,
  VERSION_NOT_FOUND: 40402,
  SCHEMA_NOT_FOUND: 40403,
  SUBJECT_SOFT_DELETED: 40404,
  SUBJECT_NOT_SOFT_DELETED: 40405,
  VERSION_SOFT_DELETED: 40406,
  VERSION_NOT_SOFT_DELETED: 40407,
  NO_SUBJECT_CONFIG: 40408,
  NO_SUBJECT_MODE: 40409,
  INCOMPATIBLE: 409,
  INVALID_REQUEST: 422,
  INVALID_SCHEMA: 42201,
  INVALID_VERSION: 42202,
  INVALID_LEVEL: 42203,
  INVALID_MODE: 42204,
  NOT_PERMITTED: 42205,
  REFERENCED: 42206,
  ID_MISMATCH: 42207,
  INVALID_SUBJECT: 42208,
  TOO_LARGE: 42209,
  BUSY: 429,
  STORE: 50001,
  TIMEOUT: 50002,
  NO_LEADER: 50004,
} as const

/**
 * An error of the registry's REST API. The test suites of clients compare the messages for a missing subject, version or
 * schema with Confluent's, and the first words of others, such as "Invalid schema".
 */
export class RegistryError extends ExpectedError {
  override name = 'RegistryError'
  readonly code: number

  constructor(code: (typeof CODE)[keyof typeof CODE], message: string) {
    super(message)
    this.code = code
  }

  get status(): number {
    return Number(String(this.code).slice(0, 3))
  }
}

export const subjectNotFound = (subject: string) =>
  new RegistryError(CODE.SUBJECT_NOT_FOUND, `Subject '${subject}' not found.`)

export const schemaNotFound = (id?: string) =>
  new RegistryError(CODE.SCHEMA_NOT_FOUND, id === undefined ? 'Schema not found' : `Schema ${id} not found`)

export const invalidSchema = (reason: string) => new RegistryError(CODE.INVALID_SCHEMA, `Invalid schema: ${reason}`)

export const notPermitted = (message: string) => new RegistryError(CODE.NOT_PERMITTED, message)
