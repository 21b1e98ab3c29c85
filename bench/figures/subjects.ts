// Chooses the figures of the manual. They help a user decide, so the worst rows must be among them.

export interface Figure {
  readonly words: string
  readonly bench: 'waits' | 'compare' | 'disks'
  /** The name of the row or the case in that bench. */
  readonly row: string
  readonly unit: string
  readonly isInReadme?: boolean
}

export interface Subject {
  readonly title: string
  /** The broker that takes Apache Kafka's place. */
  readonly other?: string
  readonly figures: readonly Figure[]
}

const from =
  (bench: Figure['bench']) =>
  (words: string, row: string, unit: string): Figure => ({ words, bench, row, unit })
const [waits, compare, disks] = [from('waits'), from('compare'), from('disks')]
const headline = (figure: Figure): Figure => ({ ...figure, isInReadme: true })

const LATENCY = '3 nodes, 1,000 records a second, linger.ms=0'
const SMALL_TEST = 'Beside kfake: a whole small test'

export const SUBJECTS: readonly Subject[] = [
  {
    title: 'Development',
    figures: [
      headline(waits('A kafkajs consumer is killed, started again, and reads', 'restart: kafkajs', 's')),
      waits('The same with a Java consumer', 'restart: Java consumer', 's'),
      waits('A kafkajs test reads a record and disconnects', 'a kafkajs test reads and disconnects', 's'),
    ],
  },
  {
    title: 'A small test with its own broker',
    other: 'kfake',
    figures: [
      compare('The first after an install', SMALL_TEST, 'ms, first after an install'),
      compare('A later one in the same process', SMALL_TEST, 'ms, later in a process'),
    ],
  },
  {
    title: 'One node',
    figures: [
      headline(compare('Time until the broker is ready', 'Start without topics', 's')),
      headline(compare('Memory after the start', 'Start without topics', 'MiB')),
      compare('Memory after load', 'Memory after load', 'MiB'),
      headline(compare('A Java producer writes', 'Java producer, defaults', 'MB/s')),
      compare('The same with TLS', 'TLS, Java producer', 'MB/s'),
      headline(compare('A Java consumer reads old records', 'Java consumer, old records', 'MB/s')),
      compare("The broker's CPU time for that", 'Java consumer, old records', 'CPU s/GB'),
      compare('It reads from the disk, beside a producer', 'Catch-up beside a producer, Java, cold cache', 'MB/s'),
    ],
  },
  {
    title: 'Three nodes',
    figures: [
      compare('A Java producer writes to three replicas', '3 nodes, Java producer, defaults', 'MB/s'),
      compare('Latency of a replicated write, with `linger.ms=0`', LATENCY, 'p99 ms'),
      compare('Its median', LATENCY, 'p50 ms'),
      compare('Single writes beside 3,000 quiet partitions', '3 nodes, 3,000 quiet partitions: writes', 'writes/s'),
      disks('A small write beside a backfill on slow disks', 'backfill', 'p99 ms'),
      disks('The backfill itself', 'backfill', 'MB/s'),
    ],
  },
  {
    title: 'Many clients on three nodes',
    figures: [
      compare('100 producers, each waiting for its record', 'many: 100 producers, one record each', 'CPU µs/record'),
      compare('16 producers write transactions', 'many: 16 transactional producers', 'CPU µs/transaction'),
      compare('16 members of a share group take single records', 'many: 16 members of a share group', 'CPU µs/record'),
      compare('Two monitors ask for the ends of 300 partitions', 'many: 2 monitors, 300 partitions', 'CPU µs/call'),
    ],
  },
]

export const FIGURES: readonly Figure[] = SUBJECTS.flatMap(({ figures }) => figures)

/** The cases of `npm run soak -- damage` that also run on Apache Kafka. */
export const FAILURES: Readonly<Record<string, string>> = {
  'zeroed-block': "4 KiB of the leader's log are zeroed, and followers copy it anew",
  'unread-damage': 'A bit flips on both followers; after a round of the scrubber, the leader loses its copy',
  'empty-txnindex': 'A transaction index is emptied',
  'power-failure': 'All nodes die, and one replica of each topic stays whole',
  'one-stays-away': 'All nodes die, and one does not return; both get `elect --unclean --all`',
  snapshots: 'All nodes are restored from snapshots of different times',
  'formatted-voter': "A voter's disk is replaced while the only other current voter is down",
  'cut-leader': 'The followers cannot reach their leader for up to a minute',
  'slow-disk': 'Each write and sync of one node takes 400 ms',
  'full-disks': 'A producer fills equal disks, and stops at its first error',
}
