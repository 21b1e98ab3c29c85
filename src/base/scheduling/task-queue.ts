/** Runs tasks in order, at most `limit` at a time. Tasks must not reject. */
export class TaskQueue {
  readonly #limit: number
  readonly #waiting: (() => Promise<void>)[] = []
  #running = 0

  constructor(limit: number) {
    this.#limit = limit
  }

  add(task: () => Promise<void>): void {
    this.#waiting.push(task)
    if (this.#running < this.#limit) void this.#run()
  }

  /** Like `add`, but returns the task's result. This task may reject. */
  run<Result>(task: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => this.add(() => task().then(resolve, reject)))
  }

  async #run(): Promise<void> {
    this.#running++
    for (let task = this.#waiting.shift(); task !== undefined; task = this.#waiting.shift()) await task()
    this.#running--
  }
}
