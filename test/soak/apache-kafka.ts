import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Program, ROOT, run } from '../node/broker-process.ts'
import { expect } from './content.ts'
import { type NodeProgram, ODRADEK } from './nodes.ts'

const CLUSTER_ID = 'bWl4ZWQtY2x1c3Rlci0wMQ'
/**
 * A test runs a JVM for a short time, in which the optimizing compiler, a parallel collector and the bytecode verifier
 * only cost CPU time.
 * @public compat uses it too.
 */
export const SHORT_LIVED_JVM = [
  '-Xmx512M',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-XX:+UnlockDiagnosticVMOptions',
  '-XX:-BytecodeVerificationRemote',
]

/** @public compat/comparisons/apache/install.sh writes this file. */
export const classArchiveOf = (jars: string): string => join(jars, 'classes.jsa')

/**
 * Returns the flags of a short-lived JVM whose class path begins with these jars. The JVM ignores an archive of another
 * JDK, and would say so on standard output.
 * @public compat uses it too.
 */
export function shortLivedJvmOf(jars: string): string[] {
  const archive = classArchiveOf(jars)
  return [...SHORT_LIVED_JVM, ...(existsSync(archive) ? [`-XX:SharedArchiveFile=${archive}`, '-Xlog:cds*=off'] : [])]
}

/**
 * Returns the directory with Apache Kafka's jars. This is the value of the environment variable APACHE_KAFKA_JARS if it
 * is set, and otherwise the directory into which Maven downloads the dependencies of compat/comparisons/apache.
 */
export function apacheKafkaJars(): string {
  return process.env.APACHE_KAFKA_JARS ?? jarsOf('compat/comparisons/apache')
}

/** Returns the directory that holds the jars on which `folder`/pom.xml depends. Maven downloads the jars if need be. */
export function jarsOf(folder: string, target = 'target/jars', ...mavenOptions: string[]): string {
  const cwd = join(ROOT, folder)
  const script = 'source "$0"; download_jars "$@" >&2'
  execFileSync('bash', ['-ec', script, join(ROOT, 'compat/lib/jars.sh'), target, ...mavenOptions], {
    cwd,
    stdio: 'inherit',
  })
  return join(cwd, target)
}

/**
 * Returns a function that gives the broker program for a node id. The nodes listed in `apache` run Apache Kafka, and
 * the others run Odradek.
 */
export function programsOf(apache: readonly number[], jvmFlags?: readonly string[]): (id: number) => NodeProgram {
  const jars = apacheKafkaJars()
  return (id) => (apache.includes(id) ? apacheKafka(jars, jvmFlags ?? shortLivedJvmOf(jars)) : formatted)
}

/**
 * Runs Odradek on a node. The node's log directory is first formatted with the cluster id that the Apache Kafka nodes
 * use.
 */
export const formatted: NodeProgram = {
  ...ODRADEK,
  async format(file) {
    const { code, stderr } = await run(['storage', 'format', '-t', CLUSTER_ID, '-c', file])
    expect(code === 0, () => `storage format: ${stderr}`)
  },
}

/** Runs a release such as 3.9.1, or by default that of compat/comparisons/apache. */
export function apacheKafkaRelease(release: string | undefined, formatArguments: readonly string[]): NodeProgram {
  const jars = release
    ? jarsOf('compat/comparisons/apache/releases', `target/${release}`, `-Dkafka.version=${release}`)
    : apacheKafkaJars()
  return apacheKafka(jars, shortLivedJvmOf(jars), formatArguments)
}

function apacheKafka(jars: string, jvmFlags: readonly string[], formatArguments: readonly string[] = []): NodeProgram {
  const log = '-Dorg.slf4j.simpleLogger'
  const quiet = [`${log}.defaultLogLevel=warn`, `${log}.log.kafka.server.KafkaRaftServer=info`]
  const java = ['java', ...jvmFlags, ...quiet, '-cp', join(jars, '*')]
  return {
    async format(file) {
      const tool = new Program({
        command: java,
        args: ['kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file, ...formatArguments],
      })
      const { code } = await tool.exited
      expect(code === 0, () => `kafka-storage format: ${tool.stderr}`)
    },
    stopCode: 143,
    start: (file, prefix) => new Program({ command: java, args: ['kafka.Kafka', file], prefix }),
    ready: (program) => program.waitFor('it was ready', ({ stderr }) => stderr.includes('Kafka Server started')),
  }
}
