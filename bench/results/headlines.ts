// Picks the figures with which docs/performance.md opens from the full table of results.

const CATCH_UP = 'Catch-up beside a producer'

/** Each entry has the words for users, and the name and the unit of a row. The worst rows must be among them. */
const HEADLINES = [
  ['Time until the broker is ready', 'Start without topics', 's'],
  ['Memory after the start', 'Start without topics', 'MiB'],
  ['Memory after load', 'Memory after load', 'MiB'],
  ['A Java producer writes to one broker', 'Java producer, defaults', 'MB/s'],
  ['The same with TLS', 'TLS, Java producer', 'MB/s'],
  ['The same to 100 partitions', 'Java producer, 100 partitions', 'MB/s'],
  ['The same to three replicas', '3 nodes, Java producer, defaults', 'MB/s'],
  ['Single replicated writes beside 3,000 quiet partitions', '3 nodes, 3,000 quiet partitions: writes', 'writes/s'],
  ['End-to-end latency on three nodes, 1,000 partitions', '3 nodes, end to end, 1,000 partitions', 'p99 ms'],
  ['Latency on three nodes, with `linger.ms=0`', '3 nodes, 1,000 records a second, linger.ms=0', 'p99 ms'],
  ['kcat reads old records', 'kcat -C', 'MB/s'],
  ['A Java consumer catches up beside a producer, batches of 550 kB', `${CATCH_UP}, Java, batches of 550 kB`, 'MB/s'],
  ['The same from the disk, batches of 1 MB', `${CATCH_UP}, Java, cold cache`, 'MB/s'],
  ['A Java consumer reads old records', 'Java consumer, old records', 'MB/s'],
  ["The broker's CPU time for that", 'Java consumer, old records', 'CPU s/GB'],
  ['A new replica catches up', '3 nodes, a new replica catches up', 'MB/s'],
  [
    'Latency on three nodes, for a Java producer that has just started',
    '3 nodes, 1,000 records a second, client just started',
    'p50 ms',
  ],
  ['A whole small test, beside kfake', 'Beside kfake: a whole small test', 'ms, first after an install'],
  [
    'A small test with `maxWaitTimeInMs: 10`, beside kfake',
    'Beside kfake: the small test with maxWaitTimeInMs: 10',
    'ms, first after an install',
  ],
] as const

/** Returns a table of medians. `rows` has the Markdown of each row of the full table, by its name. */
export function headlineTable(rows: ReadonlyMap<string, string>): string {
  const lines = HEADLINES.flatMap(([words, name, unit]) => {
    const cells = rows.get(name)?.split(`| ${unit} | `)[1]?.split(' | ', 2)
    return cells ? `| ${[words, unit, ...cells.map((cell) => cell.split(' ')[0])].join(' | ')} |` : []
  })
  return ['| Work | Unit | Odradek | Apache Kafka, or kfake |', '|---|---|---|---|', ...lines].join('\n')
}
