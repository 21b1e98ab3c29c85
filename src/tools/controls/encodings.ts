import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'

/** Keeps the order of a broker's writes to each defined topic, although a codec may take its time. */
export class Encodings {
  #tasks = new OrderedTasks<string>()
  readonly #pending = new Set<(control: string) => void>()

  run<Result>(topic: string, encode: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const end = (control: string) =>
        reject(new Error(`produce to ${topic} has written nothing: an encode or a schema had not ended at ${control}`))
      this.#pending.add(end)
      void this.#tasks
        .run(topic, encode)
        .then(resolve, reject)
        .finally(() => this.#pending.delete(end))
    })
  }

  /** Rejects the pending writes, so that they neither hold up the next test nor land in it. */
  end(control: string): void {
    for (const end of this.#pending) end(control)
    this.#pending.clear()
    this.#tasks = new OrderedTasks()
  }
}
