import { join } from 'node:path'
import { Program, ROOT } from '../../test/node/broker-process.ts'
import { apacheKafkaJars } from '../../test/soak/apache-kafka.ts'

const SOURCE = join(ROOT, 'bench/compare/Load.java')

export interface JavaResult {
  readonly seconds: number
  /** The median time from sending a record to its acknowledgement (`produce`) or its consumer (`relay`), in ms; else 0. */
  readonly p50: number
  readonly p99: number
}

/** Runs Apache Kafka's Java clients. All measurements use the same JVM, so that it has to warm up only once. */
export class JavaLoad {
  readonly #program: Program
  #answers = 0

  constructor() {
    const quiet = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'
    const command = ['java', '-Xmx1G', '-Xms1G', quiet, '-cp', join(apacheKafkaJars(), '*')]
    this.#program = new Program({ command, args: [SOURCE] })
  }

  /** Sends a command to the Java load generator (Load.java), and returns the generator's measurements. */
  async run(...words: readonly (string | number)[]): Promise<JavaResult> {
    this.#program.child.stdin!.write(`${words.join('\t')}\n`)
    const at = this.#answers++
    const line = await this.#program.waitFor(words.join(' '), ({ stdout }) => {
      const lines = stdout.split('\n')
      return lines.length > at + 1 ? lines[at] : undefined
    })
    const [seconds, p50, p99] = line.split('\t').map(Number)
    return { seconds: seconds!, p50: p50!, p99: p99! }
  }

  async end(): Promise<void> {
    await this.#program.kill()
  }
}
