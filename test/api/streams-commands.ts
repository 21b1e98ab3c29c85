import { API_KEY } from '../../protocol/api/index.ts'
import type { StreamsGroupTopologyValue } from '../../protocol/group/streams-group-topology.ts'
import type { Commands } from './consumer-group-player.ts'

type Subtopology = StreamsGroupTopologyValue['subtopologies'][number]

/**
 * Parses a topology such as `0:orders,>by-key;1:<by-key,@counts`. Each entry between semicolons is a subtopology id
 * followed by the topics of that subtopology. Before a topic, `>` marks a repartition sink, `<` a repartition source,
 * `@` a changelog and `~` a regular expression. After an internal topic, `*N` sets the partition count and `/N` sets
 * the replication factor. Within a subtopology, the source topics that end with `!` are copartitioned with each other.
 */
export function topologyOf(text: string, epoch = 0): StreamsGroupTopologyValue {
  return { epoch, subtopologies: text.split(';').filter(Boolean).map(subtopologyOf) }
}

function subtopologyOf(text: string): Subtopology {
  const [subtopologyId = '', list = ''] = text.split(':')
  const entries = list
    .split(',')
    .filter(Boolean)
    .map((entry) => /^([<>@~]?)(.*?)(?:\*(-?\d+))?(?:\/(\d+))?(!?)$/.exec(entry)!)
  const marked = (mark: string) => entries.filter((entry) => entry[1] === mark)
  const names = (mark: string) => marked(mark).map((entry) => entry[2]!)
  const internal = (mark: string, policy: string) =>
    marked(mark).map(([, , name = '', partitions = 0, replicas = 0]) => ({
      name,
      partitions: Number(partitions),
      replicationFactor: Number(replicas),
      topicConfigs: [{ key: 'cleanup.policy', value: policy }],
    }))
  const joined = (mark: string) => marked(mark).flatMap((entry, index) => (entry[5] ? [index] : []))
  const group = { sourceTopics: joined(''), sourceTopicRegex: [], repartitionSourceTopics: joined('<') }
  return {
    subtopologyId,
    sourceTopics: names(''),
    sourceTopicRegex: names('~'),
    stateChangelogTopics: internal('@', 'compact'),
    repartitionSinkTopics: names('>'),
    repartitionSourceTopics: internal('<', 'delete'),
    copartitionGroups: list.includes('!') ? [group] : [],
  }
}

/**
 * Parses a task list such as `0:0,1;1:0`. Each entry between semicolons is a subtopology id followed by its partitions.
 */
export const tasksOf = (text = '') =>
  text
    .split(';')
    .filter(Boolean)
    .map((entry) => ({ subtopologyId: entry.split(':')[0]!, partitions: entry.split(':')[1]!.split(',').map(Number) }))

/** Returns the fields of the heartbeat with which a member joins. Each member has its own process id. */
export const joinOf = (memberId: string, topology: string) => ({
  memberId,
  memberEpoch: 0,
  endpointInformationEpoch: 0,
  rebalanceTimeoutMs: 60_000,
  processId: `process-${memberId}`,
  topology: topologyOf(topology),
  activeTasks: [],
  standbyTasks: [],
  warmupTasks: [],
})

/**
 * Parses a comma-separated list of task offsets. Each has the form `subtopology:partition:offset`, such as `0:1:500`.
 */
const offsetsOf = (text: string) =>
  text.split(',').map((entry) => {
    const [subtopologyId = '', partition, offset = ''] = entry.split(':')
    return { subtopologyId, partition: Number(partition), offset: BigInt(offset) }
  })

/** The commands that the recorded test scripts for streams groups may use. */
export const STREAMS_COMMANDS: Commands = {
  async streams(wire, { groupId, memberId, epoch, options }) {
    const { topology, active, standby, timeout, process, host, tag, offsets, ends, without } = options
    const request = {
      groupId,
      ...(epoch === 0 && joinOf(memberId, '')),
      memberId,
      memberEpoch: epoch,
      endpointInformationEpoch: Number(options.endpoints ?? 0),
      instanceId: options.instance ?? null,
      rackId: options.rack ?? null,
      shutdownApplication: 'shutdown' in options,
      ...(topology !== undefined && { topology: topologyOf(topology, Number(options.topologyEpoch ?? 0)) }),
      ...(active !== undefined && { activeTasks: tasksOf(active), standbyTasks: tasksOf(standby), warmupTasks: [] }),
      ...(timeout && { rebalanceTimeoutMs: Number(timeout) }),
      ...(process && { processId: process }),
      ...(host && { userEndpoint: { host, port: 8080 } }),
      ...(tag && { clientTags: [{ key: tag, value: 'one' }] }),
      ...(offsets && { taskOffsets: offsetsOf(offsets) }),
      ...(ends && { taskEndOffsets: offsetsOf(ends) }),
      ...(without && { [without]: null }),
    }
    const response = await wire.send(API_KEY.STREAMS_GROUP_HEARTBEAT, Number(options.v ?? 1), request)
    // If the tasks that a member reports differ from its assignment, Odradek repeats the assignment in the heartbeat
    // response. Apache Kafka does not. The option `repeated` hides this difference by removing the assignment from the
    // response.
    return 'repeated' in options ? { ...response, activeTasks: null, standbyTasks: null, warmupTasks: null } : response
  },
  'describe-streams': (wire, { groupId, options }) =>
    wire.send(API_KEY.STREAMS_GROUP_DESCRIBE, Number(options.v ?? 1), {
      groupIds: [groupId],
      includeAuthorizedOperations: true,
      includeTopologyDescription: 'description' in options,
    }),
  'send-description': (wire, { groupId, memberId }) =>
    wire.send(API_KEY.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, 0, {
      groupId,
      memberId,
      topologyEpoch: 0,
      topologyDescription: { subtopologies: [], globalStores: [] },
    }),
}
