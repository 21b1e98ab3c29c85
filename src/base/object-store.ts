import { ExpectedError } from '../../protocol/expected-error.ts'

/**
 * A bucket or a directory of immutable objects. Keys are relative paths with forward slashes. Every operation ends in
 * bounded time, after its own retries, and every failure of the store is an `ObjectStoreError`.
 */
export interface ObjectStore {
  /** The store as messages name it, without credentials: `s3://bucket/prefix`, or a path. */
  readonly name: string
  /**
   * Stores an object durably. The object appears whole or not at all, but may have appeared although `put` rejects. An
   * error that `content` throws cancels the upload, and is thrown as it is.
   */
  put(key: string, content: ObjectContent): Promise<void>
  /** Reads a whole object. An object of more than `maxBytes` counts as damaged. */
  get(key: string, maxBytes: number): Promise<Buffer>
  /**
   * Fills `into`, stopping early only at the end of the object. Returns the number of bytes read. After a failure,
   * `into` must not be reused: a read that has timed out may still write to it.
   */
  read(key: string, position: number, into: Uint8Array): Promise<number>
  /** Yields the objects at any depth below `folder`, which is empty or ends with a slash, in no particular order. */
  list(folder: string): AsyncIterable<StoredObject>
  /** Removes an object, if it exists, and what interrupted uploads to this key have left. */
  delete(key: string): Promise<void>
  /** Fails running and later operations, and frees sockets and timers. */
  close(): void
}

/** The bytes of an object. The producer may overwrite a chunk as soon as it is asked for the next. */
export type ObjectContent = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

export interface StoredObject {
  readonly key: string
  readonly bytes: number
}

export type StoreLocation = DirectoryLocation | BucketLocation

interface DirectoryLocation {
  readonly kind: 'directory'
  readonly path: string
  /** Directories on other volumes, in which the store notes that `path` has existed. */
  readonly noteDirs?: readonly string[]
}

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
}

export interface BucketLocation {
  readonly kind: 's3'
  readonly bucket: string
  /** Precedes every key as it is, so it usually ends with a slash. */
  readonly prefix: string
  /** The URL of the bucket, which ends with a slash. */
  readonly url: string
  readonly region: string
  /** A file is read before each attempt, so that its credentials can be renewed. */
  readonly credentials: Credentials | { readonly file: string; readonly profile: string }
  /** An object of more bytes is uploaded in parts of this size. */
  readonly partBytes: number
  /** An attempt fails if the server takes or sends nothing for this long. */
  readonly timeoutMs: number
  /** The longest pause before each further attempt. */
  readonly retryDelaysMs: readonly number[]
}

/** Loads the code for a kind of store. It does not contact the store. */
export type OpenObjectStore = (location: StoreLocation) => Promise<ObjectStore>

/**
 * - `missing`: the store works, and does not have the object.
 * - `damaged`: the object does not have the expected size or form.
 * - `unsupported`: the object is intact, but compressed or encrypted.
 * - `refused`: the credentials, the permissions or the settings are wrong.
 * - `full`: the store has no space.
 * - `unavailable`: the store is down, too slow or throttling, or the credentials await their renewal.
 * - `closed`: this process has closed the store.
 */
export type StoreFailure = 'missing' | 'damaged' | 'unsupported' | 'refused' | 'full' | 'unavailable' | 'closed'

/** The message is written for users, and has no credentials. */
export class ObjectStoreError extends ExpectedError {
  override name = 'ObjectStoreError'
  readonly code: StoreFailure

  constructor(code: StoreFailure, message: string, cause?: unknown) {
    super(message, { cause })
    this.code = code
  }

  /** Whether a later attempt, or another broker, may succeed without a change by the user. */
  get isPassing(): boolean {
    return this.code === 'unavailable' || this.code === 'closed'
  }
}

/** Ends the message of an operation that `close` has failed. */
export const STORE_CLOSED = 'the store is closed'

export const isMissingObject = (error: unknown): boolean =>
  error instanceof ObjectStoreError && error.code === 'missing'

/** Returns undefined without a key or a secret. */
export function checkedCredentials(parts: readonly (string | null | undefined)[]): Credentials | undefined {
  const [accessKeyId, secretAccessKey, sessionToken] = parts
  if (!accessKeyId || !secretAccessKey) return undefined
  // Node's own error for an invalid header would show the value.
  if (/[^!-~]/.test(accessKeyId + (sessionToken ?? '')))
    throw new ObjectStoreError(
      'refused',
      'the access key or the session token has a blank, or a character that is not ASCII',
    )
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) }
}
