import { message } from '../schema/message.ts'
import { array, int8, int16, int32, string, struct } from '../schema/types.ts'

/**
 * With StreamsGroupTopologyDescriptionUpdate, a member of a streams group sends the graph of its processors (KIP-1331).
 */

const Node = {
  name: string,
  nodeType: int8,
  sourceTopics: array(string),
  sinkTopic: string.nullable().default(null),
  stores: array(string),
  successors: array(string),
}

export const TopologyDescription = {
  subtopologies: array({ subtopologyId: string, nodes: array(Node) }),
  globalStores: array({ source: struct(Node), processor: struct(Node) }),
}

export const StreamsGroupTopologyDescriptionUpdateRequest = message(
  'StreamsGroupTopologyDescriptionUpdateRequest',
  { key: 93, versions: [0, 0], flexible: 0 },
  {
    groupId: string,
    memberId: string,
    topologyEpoch: int32,
    topologyDescription: struct(TopologyDescription),
  },
)
export type StreamsGroupTopologyDescriptionUpdateRequest = typeof StreamsGroupTopologyDescriptionUpdateRequest.T

export const StreamsGroupTopologyDescriptionUpdateResponse = message(
  'StreamsGroupTopologyDescriptionUpdateResponse',
  { key: 93, versions: [0, 0], flexible: 0 },
  {
    throttleTimeMs: int32,
    errorCode: int16,
    errorMessage: string.nullable().default(null),
  },
)
export type StreamsGroupTopologyDescriptionUpdateResponse = typeof StreamsGroupTopologyDescriptionUpdateResponse.T
