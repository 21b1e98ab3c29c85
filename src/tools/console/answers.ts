// The response types of the console's routes. A numeric field is null if the broker that would supply the value does
// not answer, or if the user is not authorized to see the value.
import { boolean, doc, integer, list, number, object, oneOf, orNull, type TypeOf, text } from '../../http/shape.ts'

const count = orNull(integer)
const timeMs = doc(integer, 'Milliseconds since 1970.')
const PARTITION = { topic: text, partition: integer }

const unchecked = doc(list(text), 'What the cluster or the login could not tell, in sentences.')

export const Done = object({})

export const About = object({
  version: text,
  bootstrapServers: text,
  user: orNull(text),
  hasLogin: doc(boolean, 'Whether the console asks for a user and a password.'),
  isReadOnly: boolean,
  hasControls: boolean,
  hasNodeControls: boolean,
  hasRegistry: boolean,
  registryUrl: orNull(text),
  isInBroker: doc(
    boolean,
    "Whether the console runs in a broker's process, so that `version` is the broker's version.",
  ),
  usesTls: boolean,
  saslMechanism: orNull(text),
  faults: doc(list(text), 'The injected faults. A user who may not use the controls gets no details.'),
  stalled: doc(list(integer), 'The brokers that the controls keep from fetching as followers.'),
  clockAheadMs: doc(integer, "How far the controls have set the brokers' clock forward."),
})
export type About = TypeOf<typeof About>

const Severity = oneOf('error', 'warning')

export const State = object({
  brokers: doc(list(integer), 'The ids of all registered brokers.'),
  down: doc(list(integer), 'The ids of the brokers and controllers that are down or cut off.'),
  silent: doc(list(integer), 'The ids of the other brokers that have not answered in time.'),
  steppedBack: doc(count, 'The id of the broker that has given up its partitions until it recovers.'),
  voters: list(integer),
  controllerId: count,
  troubles: doc(
    list(object({ kind: text, severity: Severity, summary: text })),
    'The findings about the cluster itself.',
  ),
  unchecked,
})
export type State = TypeOf<typeof State>

export const Disks = object({
  nodes: list(
    object({
      id: integer,
      isScheduled: doc(boolean, 'Whether the node scrubs its logs in the background.'),
      lastScrub: orNull(object({ endedMs: timeMs, bytes: integer })),
      runningScrub: orNull(object({ bytes: integer, totalBytes: integer })),
      damaged: doc(integer, 'Ranges of offsets and files that are not repaired yet.'),
      repaired: doc(integer, 'Those that were repaired since the start of the node.'),
    }),
  ),
  unchecked,
})
export type Disks = TypeOf<typeof Disks>

export const Past = list(
  object({
    agoMs: integer,
    written: doc(integer, 'Sum of the high watermarks.'),
    committed: doc(integer, 'Sum of the committed offsets.'),
    lag: integer,
  }),
)
export type Past = TypeOf<typeof Past>

export const PastReplicas = list(
  object({
    agoMs: integer,
    leader: count,
    isr: list(integer),
    down: doc(list(integer), 'The replicas whose brokers were fenced.'),
    logEnds: doc(list(object({ nodeId: integer, offset: integer })), 'Of the brokers that have run ever since.'),
    highWatermark: count,
  }),
)
export type PastReplicas = TypeOf<typeof PastReplicas>

const Health = oneOf('offline', 'under-min-isr', 'under-replicated', 'healthy')
export type Health = TypeOf<typeof Health>

export const Cluster = object({
  clusterId: text,
  metadataVersion: doc(count, 'The level of the feature metadata.version.'),
  nodes: list(
    object({
      id: integer,
      address: orNull(text),
      rack: orNull(text),
      isBroker: boolean,
      isLive: boolean,
      leaders: integer,
      replicas: integer,
      bytes: count,
    }),
  ),
  quorum: orNull(
    object({
      leaderId: integer,
      epoch: integer,
      highWatermark: integer,
      members: list(object({ id: integer, isVoter: boolean, logEnd: count, lastFetchMs: orNull(timeMs) })),
    }),
  ),
  topics: integer,
  partitions: integer,
  written: doc(count, 'Sum of the high watermarks of all topics that are not internal.'),
  unhealthy: doc(
    list(
      object({
        ...PARTITION,
        isInternal: boolean,
        health: Health,
        leader: count,
        replicas: list(integer),
        isr: list(integer),
      }),
    ),
    'Offline partitions first. A replica whose broker does not answer counts neither as leader nor as in sync.',
  ),
  reassignments: list(
    object({ ...PARTITION, adding: list(integer), removing: list(integer), copiedBytes: count, totalBytes: count }),
  ),
})
export type Cluster = TypeOf<typeof Cluster>

const offsets = doc(count, 'Offsets between log start and high watermark; compaction and markers leave fewer records.')

const remoteBytes = doc(count, 'Size in tiered storage. Null without it, or if a leader does not report it.')

const unstoredMs = doc(
  count,
  'Age of the oldest record that tiered storage lacks; 0 if it has all. Null as remoteBytes is.',
)

const topicId = doc(text, 'A topic that is created again has another id.')

export const TopicSummary = object({
  name: text,
  id: topicId,
  isInternal: boolean,
  partitions: integer,
  replicationFactor: integer,
  health: Health,
  records: offsets,
  bytes: doc(count, 'Size on the leaders.'),
  remoteBytes,
  unstoredMs,
  written: doc(count, 'Sum of the high watermarks.'),
})
export type TopicSummary = TypeOf<typeof TopicSummary>

export const TopicUse = object({
  name: text,
  lastWriteMs: doc(count, 'The highest timestamp of a record, or -1 if the topic has no records.'),
  cleanupPolicy: orNull(text),
  retentionMs: count,
  retentionBytes: count,
})
export type TopicUse = TypeOf<typeof TopicUse>

export const Emptied = object({ kept: doc(integer, 'Offsets at or after `ends`, which were not deleted.') })
export type Emptied = TypeOf<typeof Emptied>

export const Topic = object({
  name: text,
  id: topicId,
  isInternal: boolean,
  minIsr: count,
  partitions: list(
    object({
      partition: integer,
      health: Health,
      leader: count,
      deadInIsr: doc(list(integer), 'Brokers that do not answer, and that no controller has removed from the ISR yet.'),
      logStart: count,
      highWatermark: count,
      remoteBytes,
      unstoredMs,
      replicas: list(object({ nodeId: integer, isInSync: boolean, logEnd: count, bytes: count })),
    }),
  ),
})
export type Topic = TypeOf<typeof Topic>

export const Config = object({ name: text, value: orNull(text), isOwn: boolean, doc: orNull(text) })
export type Config = TypeOf<typeof Config>

const FormatKind = oneOf('text', 'json', 'bytes', 'int', 'long', 'double', 'uuid', 'msgpack', 'file', 'subject')

const Proposal = object({
  format: orNull(FormatKind),
  isStated: doc(boolean, 'Whether the user has stated the format.'),
  subject: orNull(text),
  version: doc(count, 'Null stands for the latest.'),
  file: doc(orNull(text), 'Its name, without a folder.'),
  message: doc(orNull(text), 'The Protobuf message. Null stands for the first of the schema.'),
})
export type Proposal = TypeOf<typeof Proposal>

export const Proposals = object({ key: Proposal, value: Proposal })
export type Proposals = TypeOf<typeof Proposals>

export const Example = object({
  json: orNull(text),
  messages: doc(list(text), 'Full names, in the order of the file.'),
})
export type Example = TypeOf<typeof Example>

const Data = object({
  bytes: doc(integer, 'Size of the whole.'),
  base64: doc(text, 'The first bytes.'),
  format: doc(orNull(FormatKind), 'The format that is stated for the topic, or that the request has chosen.'),
  decoded: orNull(
    object({
      schemaId: count,
      type: doc(text, 'AVRO, PROTOBUF, JSON, or a format without a schema.'),
      json: doc(text, 'The formats uuid and double give a string without its quotes.'),
      isCut: boolean,
      subjects: doc(list(text), 'The subjects that have the schema; none in a search.'),
      versions: doc(list(object({ subject: text, version: integer })), 'Its versions there; none in a search.'),
      file: doc(orNull(text), 'The name of the schema file, without a folder.'),
      message: doc(orNull(text), 'The Protobuf message, unless it is the first message of a schema in the registry.'),
      hasNoIndexes: doc(boolean, 'True for Protobuf whose schema id is not followed by the indexes of its message.'),
      hidesData: doc(boolean, 'True for Protobuf with data that the JSON does not show, such as an unknown field.'),
      note: doc(orNull(text), 'What a reader should know although the data was decoded.'),
    }),
  ),
  plainer: doc(
    orNull(object({ kind: oneOf('payload', 'decimals'), json: text, isCut: boolean })),
    "What the page shows instead: in a list the payload of Kafka Connect's JSON, or Debezium's decimals as numbers.",
  ),
  problem: doc(orNull(text), 'Why data that has a format or names a schema was not decoded.'),
})
export type Data = TypeOf<typeof Data>

const Mark = object({
  part: oneOf('key', 'value', 'header'),
  header: doc(orNull(text), 'The name of the header.'),
  pieces: doc(list(text), 'The text around the matches. The second, fourth and so on are the matches.'),
})
export type Mark = TypeOf<typeof Mark>

const RECORD = {
  partition: integer,
  offset: integer,
  timestamp: timeMs,
  transaction: doc(
    orNull(oneOf('committed', 'aborted', 'unstable')),
    'Unstable: at or after the first open transaction of the partition.',
  ),
  key: orNull(Data),
  value: orNull(Data),
  headerCount: integer,
  headers: doc(
    list(object({ key: text, value: orNull(Data) })),
    'The first headers; in a search, the requested headers.',
  ),
  origins: doc(
    list(object({ topic: text, partition: count })),
    'Where the headers of a dead letter say that it came from, the first hop first.',
  ),
  marks: doc(list(Mark), 'The places where a search has matched.'),
  cells: doc(list(orNull(text)), 'In a search, the text of each field in `columns`, or null if the record lacks it.'),
}

export const ShownRecord = object(RECORD, {
  alsoIn: doc(list(integer), 'With `latest`: the other partitions that have a live record with this key.'),
})
export type ShownRecord = TypeOf<typeof ShownRecord>

const STEP = {
  cursor: doc(orNull(text), 'Continues the search; null when all offsets were searched.'),
  searched: doc(integer, 'Offsets that this request has searched.'),
  remaining: integer,
  problems: doc(list(text), 'Partitions that were left out, with the reason.'),
  leftOut: doc(list(integer), 'The partitions that could not be searched to their end.'),
  undecoded: doc(
    object({ count: integer, example: orNull(object({ partition: integer, offset: integer, reason: text })) }),
    'Records that may match, but could not be decoded.',
  ),
}

export const Matches = object({
  ...STEP,
  count: doc(integer, 'The matches of this request.'),
  uncommitted: doc(integer, 'Those of them that are aborted or unstable.'),
  lines: doc(text, 'The others as lines for `odradek produce --json`, if they were asked for.'),
})
export type Matches = TypeOf<typeof Matches>

export const Latest = object({
  id: doc(text, 'Continues the reading, and is the `latest` of a search when nothing remains.'),
  read: doc(integer, 'Offsets that all requests have read.'),
  remaining: integer,
  keys: doc(integer, 'The live keys so far. A key counts once for each of its partitions.'),
  keyless: doc(integer, 'Records without a key.'),
  split: doc(integer, 'When nothing remains: the keys that are live in several partitions.'),
  heldBack: doc(list(text), 'When nothing remains: the open transactions behind which newer records may lie.'),
})
export type Latest = TypeOf<typeof Latest>

export const Placement = object({
  partition: doc(count, 'Where the record would go. Null if it has neither a partition nor a key.'),
  holders: doc(list(integer), 'The partitions in which records with its key were found.'),
  isComplete: doc(boolean, 'Whether the other partitions were searched to their start.'),
})
export type Placement = TypeOf<typeof Placement>

export const Found = object({
  ...STEP,
  records: list(ShownRecord),
  columns: doc(list(text), 'The requested fields, in the order of the cells of each record.'),
  ends: doc(orNull(text), 'For `after`, to get only later records. Null in the answer to a cursor.'),
  fields: doc(
    list(object({ name: text, isFound: boolean })),
    'The fields that `where` has looked up in this request, and whether any record had them.',
  ),
  headerNames: doc(list(text), 'Names of the headers of the returned records.'),
})
export type Found = TypeOf<typeof Found>

export const Written = object({ ...PARTITION, offset: integer })
export type Written = TypeOf<typeof Written>

const GROUP = {
  id: text,
  type: doc(text, 'Such as classic, consumer, share or streams.'),
  state: text,
  lag: count,
  isLagMissing: doc(
    boolean,
    'Whether `lag` is null because an offset could not be read, or a partition has records and no commit.',
  ),
  uncommittedTopics: doc(list(text), 'The topics in which a partition has records and no commit.'),
}

export const GroupSummary = object({ ...GROUP, members: count, topics: list(text) })
export type GroupSummary = TypeOf<typeof GroupSummary>

export const Groups = object({ groups: list(GroupSummary), problems: list(text) })
export type Groups = TypeOf<typeof Groups>

export const Group = object({
  ...GROUP,
  assignor: text,
  commits: doc(text, 'A hash of all committed offsets.'),
  members: list(object({ id: text, clientId: text, host: text, partitions: list(object(PARTITION)) })),
  partitions: doc(
    list(object({ ...PARTITION, committed: count, end: count, lag: count, isLagMissing: GROUP.isLagMissing })),
    'All partitions of the topics that the group reads or has committed.',
  ),
})
export type Group = TypeOf<typeof Group>

export const NextRecord = object({
  ...PARTITION,
  offset: doc(integer, 'The offset of the first record at or after the committed offset, without transaction markers.'),
  timestamp: timeMs,
  ageMs: integer,
})
export type NextRecord = TypeOf<typeof NextRecord>

export const NextRecords = object({ records: list(NextRecord), unchecked })
export type NextRecords = TypeOf<typeof NextRecords>

export const Reset = object({
  changes: list(object({ ...PARTITION, topicId, current: count, offset: integer })),
  notes: list(text),
})
export type Reset = TypeOf<typeof Reset>

export const Transaction = object({
  id: text,
  state: text,
  producerId: text,
  start: doc(text, 'Tells this transaction from the other ones of its id.'),
  ageMs: integer,
  timeoutMs: integer,
  partitions: list(
    object({
      ...PARTITION,
      firstOffset: count,
      heldUp: doc(count, 'Offsets that read_committed consumers cannot read yet.'),
    }),
  ),
})
export type Transaction = TypeOf<typeof Transaction>

export const Transactions = object({ transactions: list(Transaction), unchecked })
export type Transactions = TypeOf<typeof Transactions>

export const Subject = object({ name: text, compatibility: orNull(text), versions: list(integer) })
export type Subject = TypeOf<typeof Subject>

export const Subjects = object({
  subjects: list(object({ name: text, type: text, version: integer, id: integer, compatibility: orNull(text) })),
  total: doc(integer, 'The number of matching subjects, including the subjects beyond the limit.'),
})
export type Subjects = TypeOf<typeof Subjects>

export const Sample = object({ json: text })
export type Sample = TypeOf<typeof Sample>

export const Registered = object({ version: integer, id: integer, isNew: boolean })
export type Registered = TypeOf<typeof Registered>

export const SchemaVersion = object({ version: integer, id: integer, type: text, schema: text })
export type SchemaVersion = TypeOf<typeof SchemaVersion>

export const Acl = object({
  principal: text,
  permission: text,
  operation: text,
  resourceType: text,
  patternType: text,
  resourceName: text,
  host: text,
})
export type Acl = TypeOf<typeof Acl>

export const User = object({
  name: text,
  mechanisms: list(text),
  isStored: doc(boolean, 'False for a user from --sasl, which cannot be removed.'),
})
export type User = TypeOf<typeof User>

const entity = doc(orNull(text), 'A name, or <default>.')
export const Quota = object({ user: entity, clientId: entity, ip: entity, key: text, value: number })
export type Quota = TypeOf<typeof Quota>

export const Findings = object({
  findings: list(
    object({
      kind: text,
      severity: Severity,
      summary: text,
      evidence: list(text),
      advice: text,
      topic: orNull(text),
      partition: count,
      offset: count,
      groupId: orNull(text),
      clientId: orNull(text),
    }),
  ),
  refused: doc(list(text), 'Recent refusals that no retry cures, unless a finding has them.'),
  unchecked,
})
export type Findings = TypeOf<typeof Findings>

export const GroupEvents = object({ events: list(object({ atMs: timeMs, event: text, reason: text })), unchecked })
export type GroupEvents = TypeOf<typeof GroupEvents>

export const Clients = object({
  clients: list(
    object({
      clientId: text,
      software: list(text),
      hosts: list(text),
      users: list(text),
      writes: doc(list(text), 'The topics to which the client has written.'),
      reads: doc(list(text), 'The topics that the client has fetched.'),
      connections: doc(integer, '0 for a client that has gone.'),
      lastMs: timeMs,
      requests: integer,
      errors: integer,
    }),
  ),
  unchecked,
})
export type Clients = TypeOf<typeof Clients>

const REQUEST = { api: text, version: integer }

export const Requests = object({
  apis: list(object({ ...REQUEST, count: integer, errors: integer, bytes: integer, lastMs: timeMs })),
  failures: doc(
    list(
      object({ ...REQUEST, atMs: timeMs, nodeId: integer, error: text, topic: orNull(text), message: orNull(text) }),
    ),
    'The newest first.',
  ),
  unchecked,
})
export type Requests = TypeOf<typeof Requests>

const total = doc(count, 'A running count of records, whose growth is the rate.')

export const Flow = object({
  atMs: doc(integer, 'When the records were counted.'),
  epoch: doc(integer, 'Changes when the counts from the journal begin anew.'),
  topics: list(object({ name: text, partitions: integer, total })),
  groups: list(
    object({
      id: text,
      state: text,
      members: count,
      clientIds: doc(list(text), 'Of the members. Without members, the last one that the journal names.'),
    }),
  ),
  defaultIds: doc(list(text), "The members' client ids that all programs with one library have by default."),
  writes: list(object({ clientId: text, topic: text, total })),
  reads: list(
    object({
      topic: text,
      by: doc(oneOf('group', 'client'), 'A client reads outside of any group.'),
      id: text,
      total,
      counts: doc(oneOf('received', 'committed'), 'What `total` counts.'),
      commits: doc(
        orNull(object({ total: integer, partitions: integer })),
        "The sum of a group's committed offsets, and their number.",
      ),
      lag: count,
      isUncommitted: doc(boolean, 'Whether the lag of a group is unknown for lack of a commit.'),
      leastLag: doc(count, 'The lag in the partitions with a commit, if only others lack one.'),
    }),
  ),
  matching: doc(
    object({ topics: integer, arrows: integer }),
    'How many fit the filter. A large cluster returns a part.',
  ),
  unchecked,
})
export type Flow = TypeOf<typeof Flow>

export const Journal = object({
  events: doc(list(object({ atMs: timeMs, kind: text, text })), 'The newest first.'),
  hasMore: doc(boolean, 'Whether older events are left out.'),
  sinceMs: doc(count, 'When the newest journal began, at the start or the reset of its broker.'),
  unchecked,
})
export type Journal = TypeOf<typeof Journal>

export const Trace = object(
  {
    records: doc(
      list(
        object({
          topic: text,
          ...RECORD,
          atMs: doc(integer, 'The time of the write if it is known, and otherwise the timestamp.'),
          writer: orNull(object({ clientId: text, host: text })),
          writerNote: doc(orNull(text), 'Why the writer is unknown.'),
          groups: list(
            object(
              { groupId: text, state: oneOf('waiting', 'received', 'committed', 'skipped'), note: orNull(text) },
              { isUncertain: doc(boolean, 'The note or `unknown` gives the reason.') },
            ),
          ),
          readers: doc(list(text), 'The clients that have received the record outside of any group.'),
        }),
      ),
      'The oldest first.',
    ),
    searched: integer,
    remaining: doc(integer, 'Offsets that were not searched.'),
    unread: doc(list(text), 'What was not searched, and why.'),
    unknown: doc(list(text), 'What is not known of writers and groups.'),
  },
  { removed: doc(text, 'If nothing was found: the offsets that the partitions no longer have.') },
)
export type Trace = TypeOf<typeof Trace>
