// Provides functions that run the command-line tools of Odradek and of Apache Kafka. Each function takes the words of a
// command line and the text for standard input, and resolves to { code, stdout, stderr }.
import { execFile, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

const here = (path) => fileURLToPath(new URL(path, import.meta.url))
export const BINARY = here('../../../bin/odradek.js')
export const JARS = here('target/jars/*')

export const MAIN_CLASSES = {
  'kafka-topics': 'org.apache.kafka.tools.TopicCommand',
  'kafka-console-producer': 'org.apache.kafka.tools.ConsoleProducer',
  'kafka-console-consumer': 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  'kafka-consumer-groups': 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  'kafka-configs': 'org.apache.kafka.tools.ConfigCommand',
  'kafka-acls': 'org.apache.kafka.tools.AclCommand',
  'kafka-get-offsets': 'org.apache.kafka.tools.GetOffsetShell',
  'kafka-broker-api-versions': 'org.apache.kafka.tools.BrokerApiVersionsCommand',
  'kafka-cluster': 'org.apache.kafka.tools.ClusterTool',
  'kafka-storage': 'kafka.tools.StorageTool',
}

/** Runs one of Odradek's command-line tools as a child process. */
export const ours = (words, input) =>
  new Promise((resolve) => {
    const child = execFile(process.execPath, [BINARY, ...words], (_, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    )
    // Write errors are ignored, because a tool may exit before it has read its input.
    child.stdin.on('error', () => {}).end(input)
  })

/**
 * Starts a single JVM in which all of Apache Kafka's tools run. The JVM exits when its standard input closes, which
 * happens when this process ends.
 */
export function startApacheTools() {
  const options = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Dorg.slf4j.simpleLogger.defaultLogLevel=off']
  const jvm = spawn('java', [...options, '-cp', JARS, here('ApacheTools.java')], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const answers = createInterface({ input: jvm.stdout })[Symbol.asyncIterator]()
  return async ([name, ...args], input) => {
    const fields = [MAIN_CLASSES[name.replace(/\.sh$/, '')], input, ...args]
    jvm.stdin.write(`${fields.map((field) => Buffer.from(field).toString('base64')).join(' ')}\n`)
    const { done, value } = await answers.next()
    if (done) throw new Error(`the JVM has ended during ${name} ${args.join(' ')}`)
    const [code, stdout, stderr] = value.split(' ')
    const text = (base64) => Buffer.from(base64, 'base64').toString()
    return { code: Number(code), stdout: text(stdout), stderr: text(stderr) }
  }
}
