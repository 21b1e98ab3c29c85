import { boolean, type ConfigKey, type ConfigOf, configTable, int, list, long, string } from '../base/config.ts'

/** Defines a list of addresses. As in Apache Kafka, a listener's name before a host, such as `CONTROLLER://`, is ignored. */
function addresses(options: { default: readonly string[]; doc: string }): ConfigKey<readonly string[]> {
  const key = list(options)
  return { ...key, parse: (raw) => key.parse(raw).map((item) => item.replace(/^(\d+@)?[\w%.-]*:\/\//, '$1')) }
}

const MIN_SEGMENT_BYTES = 8388608
const WEEK_MS = 7 * 24 * 3600 * 1000

/** The configuration keys of the metadata log and its quorum. */
export const quorumConfig = configTable({
  'controller.listener.names': {
    ...string({
      default: null,
      doc: 'Listeners of the controllers, comma-separated. Controllers connect to each other on the first one.',
    }),
    type: 'list',
  },
  'controller.quorum.auto.join.enable': boolean({
    default: false,
    doc: 'Whether a controller that is not a voter adds itself to the voters of its quorum (KIP-1186).',
  }),
  'controller.quorum.bootstrap.servers': addresses({
    default: [],
    doc: 'Addresses of controllers, as host:port, for a quorum that keeps its voters in the metadata log (KIP-853).',
  }),
  'controller.quorum.election.backoff.max.ms': int({
    default: 1000,
    min: 0,
    doc: 'Longest time in milliseconds that a voter waits before it starts an election after its leader has resigned.',
  }),
  'controller.quorum.election.timeout.ms': int({
    default: 1000,
    min: 1,
    doc: 'Milliseconds that a voter without a leader waits before it starts an election; at random up to twice as long. The time for the votes doubles with each election that ends without a leader, up to 16 times this value.',
  }),
  'controller.quorum.fetch.max.bytes': int({
    default: 1048576,
    min: 1,
    doc: 'Largest number of bytes of the metadata log that a follower fetches at once.',
  }),
  'controller.quorum.fetch.snapshot.max.bytes': int({
    default: 1048576,
    min: 1,
    doc: 'Largest number of bytes of a metadata snapshot that a follower fetches at once.',
  }),
  'controller.quorum.fetch.timeout.ms': int({
    default: 2000,
    min: 1,
    doc: 'Milliseconds without a successful fetch after which a voter starts an election. A leader resigns if no majority of the voters has fetched from it for one and a half times as long.',
  }),
  'controller.quorum.request.timeout.ms': int({
    default: 2000,
    min: 1,
    doc: 'Milliseconds that a node of the quorum waits for a response of another one.',
  }),
  'controller.quorum.retry.backoff.ms': int({
    default: 20,
    min: 0,
    doc: 'Milliseconds after a failed request before the next one to the same node of the quorum.',
  }),
  'controller.quorum.voters': addresses({
    default: [],
    doc: 'Static voters, as id@host:port. Leave it empty if the quorum keeps its voters in the metadata log (KIP-853).',
  }),
  'odradek.quorum.early.election.enable': boolean({
    default: true,
    doc: "Whether a voter starts an election as soon as its leader's port refuses connections, before controller.quorum.fetch.timeout.ms.",
  }),
  'odradek.quorum.start.wait.ms': int({
    default: 10_000,
    min: 0,
    doc: 'Milliseconds that a voter waits after a crash for all other voters, before a majority may elect it.',
  }),
  'metadata.log.dir': string({
    default: null,
    doc: 'Directory of the metadata log; default: the first of log.dirs.',
  }),
  'metadata.log.max.record.bytes.between.snapshots': long({
    default: 20971520,
    min: 1,
    doc: 'Bytes appended to the metadata log after which a snapshot is taken.',
  }),
  'metadata.log.max.snapshot.interval.ms': long({
    default: 3600000,
    min: 0,
    doc: 'Milliseconds after which a snapshot is taken if there are new records; 0 for no time limit.',
  }),
  'metadata.log.segment.bytes': int({
    default: 1073741824,
    min: MIN_SEGMENT_BYTES,
    doc: 'Bytes after which the metadata log starts a new segment. It also starts one for a snapshot, from 512 KiB on.',
  }),
  'metadata.log.segment.ms': long({
    default: WEEK_MS,
    doc: 'Milliseconds after which the metadata log starts a new segment.',
  }),
  'metadata.max.retention.bytes': long({
    default: 104857600,
    doc: 'Largest total size in bytes of metadata log and snapshots, before the oldest are deleted; negative for no limit.',
  }),
  'metadata.max.retention.ms': long({
    default: WEEK_MS,
    doc: 'Milliseconds after which old snapshots, and the log before them, are deleted; negative for no limit.',
  }),
})

export type QuorumConfig = ConfigOf<typeof quorumConfig>
