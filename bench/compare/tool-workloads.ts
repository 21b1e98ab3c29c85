// These workloads run standard tools such as kcat. Each measurement starts a new process of the tool, with the tool's
// default settings.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { jarsOf } from '../../test/soak/apache-kafka.ts'
import { rated } from './contender.ts'
import { RECORD_BYTES } from './values.ts'
import { fill, filledRecords, type Run, type Workload } from './workload.ts'

const PARTITIONS = 6

const recordsOf = ({ bytes }: Run): number => Math.ceil(bytes / RECORD_BYTES)

async function outputOf(command: string, args: readonly (string | number)[]): Promise<string> {
  return (await promisify(execFile)(command, args.map(String))).stdout
}

/** Runs kcat, discards its output, and returns how long the process ran. */
export async function kcat({ contender }: Run, args: readonly string[]): Promise<{ seconds: number }> {
  const startMs = performance.now()
  const child = spawn('kcat', ['-q', '-b', contender.bootstrap.join(), ...args], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const [code] = await once(child, 'exit')
  if (code !== 0) throw new Error(`kcat ${args.join(' ')} exited with ${code}`)
  return { seconds: (performance.now() - startMs) / 1000 }
}

/** Returns a workload in which kcat reads a JSON Lines file and produces one record per line. */
export const kcatProduce = (...flags: string[]): Workload => ({
  partitions: PARTITIONS,
  share: 0.5,
  measure(run) {
    const args = ['-P', '-t', run.topic, ...flags, '-l', run.files.lines(recordsOf(run))]
    return rated(run.contender, run.bytes, () => kcat(run, args))
  },
})

/** Returns a workload that reads what `kcatProduce` has written. */
export const kcatConsume = (argsFor: (run: Run) => string[]): Workload => ({
  partitions: PARTITIONS,
  share: 1,
  async prepare(run) {
    // The topic is filled in two halves, so that kcat can reuse the half-size input file of the `kcatProduce` workload.
    for (let half = 0; half < 2; half++) await kcatProduce().measure({ ...run, bytes: run.bytes / 2 })
  },
  measure: (run) => rated(run.contender, run.bytes, () => kcat(run, ['-c', String(recordsOf(run)), ...argsFor(run)])),
})

/** Runs one of Apache Kafka's tools with the JVM flags that the tool's shell script would pass. */
function perfTest(tool: string, { contender, topic }: Run, args: readonly (string | number)[]): Promise<string> {
  const flags = ['-Xmx512M', '-server', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20']
  const classPath = ['-cp', join(jarsOf('bench/compare/tools'), '*')]
  const target = ['--bootstrap-server', contender.bootstrap.join(), '--topic', topic]
  return outputOf('java', [...flags, ...classPath, `org.apache.kafka.tools.${tool}`, ...target, ...args])
}

function numberIn(output: string, pattern: RegExp): number {
  const found = pattern.exec(output)
  if (found === null) throw new Error(`unexpected output of a tool:\n${output}`)
  return Number(found[1])
}

/** Runs kafka-producer-perf-test, and reports the rate that it prints. The tool generates values of random letters. */
export const producerPerfTest = (acks: '1' | 'all', share: number): Workload => ({
  partitions: PARTITIONS,
  share,
  measure: (run) =>
    rated(run.contender, run.bytes, async () => {
      const records = recordsOf(run)
      const amount = ['--num-records', records, '--record-size', RECORD_BYTES, '--throughput', -1]
      const output = await perfTest('ProducerPerformance', run, [...amount, '--command-property', `acks=${acks}`])
      return { seconds: records / numberIn(output, /([\d.]+) records\/sec.* 99\.9th/) }
    }),
})

/** Runs kafka-consumer-perf-test, and reports the rate that it prints, which includes the time to join the group. */
export const consumerPerfTest: Workload = {
  partitions: PARTITIONS,
  share: 1,
  prepare: (run) => fill(run, PARTITIONS),
  async measure(run) {
    const records = filledRecords(run, PARTITIONS)
    return rated(run.contender, records * RECORD_BYTES, async () => {
      const output = await perfTest('ConsumerPerformance', run, ['--num-records', records, '--group', run.group])
      return { seconds: records / numberIn(output, new RegExp(`, ${records}, ([\\d.]+),`)) }
    })
  },
}

export const kafkajsSends: Workload = {
  partitions: PARTITIONS,
  share: 0.005,
  measure(run) {
    const { contender, topic, files, bytes } = run
    const program = fileURLToPath(new URL('kafkajs-sends.ts', import.meta.url))
    const args = ['--no-warnings', program, contender.bootstrap.join(), topic, files.lines(recordsOf(run))]
    return rated(contender, bytes, async () => ({ seconds: Number(await outputOf(process.execPath, args)) }))
  },
}
