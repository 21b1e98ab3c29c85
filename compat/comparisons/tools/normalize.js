// Removes the accepted differences between the output of Odradek's command-line tools and that of Apache Kafka's tools,
// so that the rest can be compared. compat/README.md lists these differences.

/** Matches a Java stack trace: the line of the exception, its frames, its causes, and an empty line after them. */
const STACK_TRACE = /^.*\n(?:\t(?:at |\.\.\. ).*\n|Caused by: .*\n)+\n?/gm
const HELP_TEXT = /^(?:Option +Description|Usage of )[\s\S]*/m
/**
 * Matches messages that Odradek's tools print but Apache Kafka's tools only write to their log. That log is switched
 * off in these tests, so the messages are left out of the comparison.
 */
const LOG_LINE = /^(?:ERROR |Waiting up to |Topic \S+, partition \d+: ).*\n/gm
const ADVERTISEMENT = /^The consumer rebalance protocol \(KIP-848\) is production-ready.*\n/m

const withoutIds = (text) =>
  text
    .replace(/(TopicId: |directory\.id=|^)[\w-]{22}(?=[\t,]|$)/gm, '$1ID')
    .replace(/(CreateTime|LogAppendTime):\d+/g, '$1:TIME')

/**
 * Sorts the ACLs in a tool's output. Apache Kafka's tool prints ACLs in an order that depends on the memory addresses
 * of Java objects, so the order differs from one JVM to the next.
 */
const sortedAcls = (text) =>
  text
    .split('\n\n')
    .map((block) => block.replace('\n \t', '\n\t').split('\n').sort().join('\n'))
    .sort()
    .join('\n\n')

/**
 * Sorts the option names that an error message lists. Apache Kafka's tools take the names from a set, so the order of
 * the names differs from one JVM to the next.
 */
const sortedOptions = (line) =>
  line.replace(/(?<=one of these options: ).*/, (list) => list.split(', ').sort().join(', '))

/**
 * If several directories are already formatted, Apache Kafka's message names only one of them. The choice depends on
 * the iteration order of a hash map, which varies with the Java version. The directory's name is therefore left out of
 * the comparison.
 */
const withoutFormattedDirectory = (line) =>
  line.replace(/(?<=^Log directory )\S+(?= is already formatted)/, 'DIRECTORY')

export function normalize([tool], { code, stdout, stderr }) {
  const output = withoutIds(stdout.replace(STACK_TRACE, ''))
  const message = stderr.replace(HELP_TEXT, '').replace(LOG_LINE, '').replace(ADVERTISEMENT, '').trim().split('\n')[0]
  return {
    code,
    stdout: tool === 'kafka-acls' ? sortedAcls(output) : output,
    message: withoutFormattedDirectory(sortedOptions(withoutJavaWrapping(message))),
  }
}

/**
 * Removes the thread name or the wrapping exception class that Java prints before the message of an uncaught exception.
 */
const withoutJavaWrapping = (line) =>
  line.replace(/^(?:Exception in thread "main" [\w.]+|java\.util\.concurrent\.ExecutionException): /, '')
