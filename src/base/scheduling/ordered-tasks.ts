/**
 * Queues asynchronous tasks by key, so that tasks with the same key run one after the other. The queues are unbounded,
 * so callers must limit the number of waiting tasks.
 */
export class OrderedTasks<Key> {
  /** Maps each key to a promise that resolves when the task most recently queued for that key has finished. */
  readonly #last = new Map<Key, Promise<void>>()

  get isEmpty(): boolean {
    return this.#last.size === 0
  }

  has(key: Key): boolean {
    return this.#last.has(key)
  }

  /** Resolves when the tasks that are queued now have ended. */
  ended(): Promise<unknown> {
    return Promise.all(this.#last.values())
  }

  /** Runs a task once all earlier tasks with the same key have succeeded or failed. Returns the task's result. */
  run<Result>(key: Key, task: () => Promise<Result>): Promise<Result> {
    const own = (this.#last.get(key) ?? Promise.resolve()).then(task)
    const forget = () => {
      if (this.#last.get(key) === ended) this.#last.delete(key)
    }
    const ended: Promise<void> = own.then(forget, forget)
    this.#last.set(key, ended)
    return own
  }
}
