// Runs share consumers ("workers") of the topic `jobs`. Each record's value is a script for the worker:
// `7,release,accept` is record 7, to be released on its first delivery and accepted after that. The action `hold` waits
// for a line on standard input before accepting.
// Workers print the value, delivery count and offset of each delivery.
import { fileURLToPath } from 'node:url'
import { Program } from '../../../test/node/broker-process.ts'
import { JAVA } from './members.js'

const COMMANDS = { java: [...JAVA, 'Worker'], 'franz-go': [fileURLToPath(new URL('target/worker', import.meta.url))] }

const actionOf = ({ value, count }) =>
  value
    .split(',')
    .slice(0, count + 1)
    .at(-1)

/**
 * The consumer processes ("workers") of one share group. The group is named after the client library that the workers
 * use.
 */
export class Workers {
  all = []
  #resumed = new Map()

  constructor(bootstrap, client) {
    this.groupId = client
    this.command = [...COMMANDS[client], bootstrap.join(), client]
  }

  start() {
    this.all.push(new Program({ command: this.command }))
  }

  /**
   * Returns the deliveries of the record whose value is `wanted`, or of all records if `wanted` is omitted. Each
   * delivery is `{ worker, value, count, offset }`, and the list is sorted by delivery count.
   */
  deliveries(wanted) {
    const all = this.all.flatMap((worker) =>
      worker.stdout
        .split('\n')
        .slice(0, -1)
        .map((line) => line.split(' '))
        .map(([value, count, offset]) => ({ worker, value, count: Number(count), offset })),
    )
    return all.filter(({ value }) => value === (wanted ?? value)).sort((one, other) => one.count - other.count)
  }

  /** Tells each share consumer that is holding an unacknowledged record to accept the record and continue. */
  resume() {
    for (const worker of this.all.filter(({ child }) => !child.killed)) {
      const holds = this.deliveries().filter((one) => one.worker === worker && actionOf(one) === 'hold').length
      worker.child.stdin.write('\n'.repeat(holds - (this.#resumed.get(worker) ?? 0)))
      this.#resumed.set(worker, holds)
    }
  }

  describe() {
    return this.all
      .map(({ stdout, stderr }) => `${this.groupId}: ${stdout.slice(-300)}${stderr.slice(-1000)}`)
      .join('\n')
  }

  kill() {
    return Promise.all(this.all.map((worker) => worker.kill()))
  }
}
