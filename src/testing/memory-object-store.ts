import {
  type ObjectContent,
  type ObjectStore,
  ObjectStoreError,
  STORE_CLOSED,
  type StoredObject,
  type StoreFailure,
} from '../base/object-store.ts'
import type { Timers } from '../base/time.ts'

type Operation = 'put' | 'get' | 'read' | 'list' | 'delete'

/** What happens to one operation. */
interface Outcome {
  readonly delayMs?: number
  readonly failure?: StoreFailure
  /** The operation takes effect although it fails, as when the response is lost. */
  readonly applied?: boolean
}

/** The content of an object store in memory, which several nodes share, and which outlives them. */
export class MemoryBucket {
  /** A test loses or damages an object by changing this map. */
  readonly objects = new Map<string, Buffer>()
  /** Decides the outcome of each operation. `host` is what was passed to `open`. */
  faults: (operation: Operation, key: string, host: string) => Outcome | undefined = () => undefined

  /** Returns one node's connection. Delays run on `timers`; an operation without a delay needs no timer. */
  open(timers: Timers, host = 'localhost'): ObjectStore {
    return new MemoryObjectStore(this, timers, host)
  }
}

class MemoryObjectStore implements ObjectStore {
  readonly name = 'memory'
  readonly #bucket: MemoryBucket
  readonly #timers: Timers
  readonly #host: string
  readonly #running = new Set<() => void>()
  #closed = false

  constructor(bucket: MemoryBucket, timers: Timers, host: string) {
    this.#bucket = bucket
    this.#timers = timers
    this.#host = host
  }

  async put(key: string, content: ObjectContent): Promise<void> {
    const chunks: Buffer[] = []
    for await (const chunk of content) chunks.push(Buffer.from(chunk))
    await this.#run('put', key, () => this.#bucket.objects.set(key, Buffer.concat(chunks)))
  }

  get(key: string, maxBytes: number): Promise<Buffer> {
    return this.#run('get', key, () => {
      const object = this.#object(key)
      if (object.length > maxBytes) throw new ObjectStoreError('damaged', `${key} has more than ${maxBytes} bytes`)
      return Buffer.from(object)
    })
  }

  read(key: string, position: number, into: Uint8Array): Promise<number> {
    return this.#run('read', key, () => this.#object(key).subarray(position).copy(into))
  }

  async *list(folder: string): AsyncIterable<StoredObject> {
    const all = await this.#run('list', folder, () => [...this.#bucket.objects])
    for (const [key, { length }] of all) if (key.startsWith(folder)) yield { key, bytes: length }
  }

  async delete(key: string): Promise<void> {
    await this.#run('delete', key, () => this.#bucket.objects.delete(key))
  }

  close(): void {
    this.#closed = true
    for (const wake of this.#running) wake()
  }

  #object(key: string): Buffer {
    const object = this.#bucket.objects.get(key)
    if (object === undefined) throw new ObjectStoreError('missing', `${key} does not exist`)
    return object
  }

  async #run<T>(operation: Operation, key: string, apply: () => T): Promise<T> {
    const { delayMs = 0, failure, applied } = this.#bucket.faults(operation, key, this.#host) ?? {}
    if (delayMs > 0 && !this.#closed) await this.#wait(delayMs)
    if (this.#closed) throw new ObjectStoreError('closed', `cannot ${operation} ${key}: ${STORE_CLOSED}`)
    if (failure === undefined) return apply()
    if (applied) apply()
    throw new ObjectStoreError(failure, `cannot ${operation} ${key}: ${failure}`)
  }

  #wait(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        this.#running.delete(wake)
        timer.cancel()
        resolve()
      }
      const timer = this.#timers.after(delayMs, wake)
      this.#running.add(wake)
    })
  }
}
