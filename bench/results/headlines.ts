// Picks the figures of README.md and docs/performance.md from all results.

/** A row of bench/results.md. */
export interface Measured {
  /** Its lines of Markdown. */
  readonly text: string
  readonly command: string
  /** The commit, Node's version and the machine. */
  readonly build: string
}

/** The words for users, and the name and the unit of a row. */
type Headline = readonly [words: string, name: string, unit: string]

export const WAITS = 'A developer waits'
export const BESIDE_BACKFILL = 'A small write beside a backfill on slow disks'

const CATCH_UP = 'Catch-up beside a producer'

/** The worst rows must be among them. */
const OF_PERFORMANCE: readonly Headline[] = [
  ['Time until the broker is ready', 'Start without topics', 's'],
  ['Memory after the start', 'Start without topics', 'MiB'],
  ['Memory after load', 'Memory after load', 'MiB'],
  ['A Java producer writes to one broker', 'Java producer, defaults', 'MB/s'],
  ['The same with TLS', 'TLS, Java producer', 'MB/s'],
  ['A Java producer writes to 100 partitions', 'Java producer, 100 partitions', 'MB/s'],
  ['A Java producer writes to three replicas', '3 nodes, Java producer, defaults', 'MB/s'],
  ['The same in the first seconds of a cluster', '3 nodes, Java producer, the first seconds', 'MB/s'],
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
]

const OF_README: readonly Headline[] = [
  ['A kafkajs consumer is killed, started again, and reads', `${WAITS}: restart: kafkajs`, 's'],
  ['The same with a Java consumer', `${WAITS}: restart: Java consumer`, 's'],
  ['A kafkajs test reads a record and disconnects', `${WAITS}: a kafkajs test reads and disconnects`, 's'],
  ['Time until the broker is ready', 'Start without topics', 's'],
  ['Memory after the start', 'Start without topics', 'MiB'],
  ['A Java producer writes to one broker', 'Java producer, defaults', 'MB/s'],
  ['A small write beside a backfill on [slow disks](docs/disks.md)', BESIDE_BACKFILL, 'p50 ms'],
  ['The same, its slowest percent', BESIDE_BACKFILL, 'p99 ms'],
  ['The backfill itself', BESIDE_BACKFILL, 'MB/s of the backfill'],
  ['Latency on three nodes, with `linger.ms=0`', '3 nodes, 1,000 records a second, linger.ms=0', 'p99 ms'],
  ['Single replicated writes beside 3,000 quiet partitions', '3 nodes, 3,000 quiet partitions: writes', 'writes/s'],
  ['A Java consumer reads old records', 'Java consumer, old records', 'MB/s'],
]

type Rows = ReadonlyMap<string, Measured>

export const performanceTable = (rows: Rows): string => mediansOf(OF_PERFORMANCE, rows, 'Apache Kafka, or kfake')
export const readmeTable = (rows: Rows): string => mediansOf(OF_README, rows, 'Apache Kafka 4.4.0')

/** Returns a table, and a sentence on its origin. Rows from several builds get the number of theirs. */
function mediansOf(headlines: readonly Headline[], rows: Rows, other: string): string {
  const found = headlines.flatMap(([words, name, unit]) => {
    const row = rows.get(name)
    const cells = row?.text.split(`| ${unit} | `)[1]?.split(' | ', 2)
    return row && cells ? { ...row, words, cells: [unit, ...cells.map((cell) => cell.split(' ')[0])] } : []
  })
  const builds = [...new Set(found.map(({ build }) => build))]
  const verbs = [...new Set(found.map(({ command }) => `\`${command.split(' ')[0]}\``))]
  const mark = (build: string) => (builds.length > 1 ? ` (${builds.indexOf(build) + 1})` : '')
  return [
    `| Work | Unit | Odradek | ${other} |`,
    '|---|---|---|---|',
    ...found.map(({ words, build, cells }) => `| ${[words + mark(build), ...cells].join(' | ')} |`),
    '',
    `From \`npm run bench\` with ${verbs.join(', ')}, on`,
    `${builds.map((build) => `${mark(build)} ${build}`.trim()).join(';\n')}.`,
  ].join('\n')
}
