import { StreamsGroupHeartbeatRequest } from '../../../protocol/api/88-streams-group-heartbeat.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { joinOf } from '../../api/streams-commands.ts'
import type { Harness } from './harness.ts'

export type Heartbeat = Partial<typeof StreamsGroupHeartbeatRequest.Input>

/**
 * Sends StreamsGroupHeartbeat for the group with the id 'g'. If `memberEpoch` is 0, the member joins the group with the
 * given topology.
 */
export async function beat(
  g: Harness,
  memberId: string,
  memberEpoch: number,
  fields: Heartbeat = {},
  topology = '0:orders',
) {
  const first = memberEpoch === 0 && joinOf(memberId, topology)
  const input = { groupId: 'g', memberId, memberEpoch, endpointInformationEpoch: 0, ...first, ...fields }
  const writer = new Writer()
  StreamsGroupHeartbeatRequest.encode(writer, 1, input)
  const request = StreamsGroupHeartbeatRequest.decode(new Reader(writer.finishContiguous()), 1)
  const result = g.coordinator.streams.heartbeat(request, { apiVersion: 1, clientId: 'client', clientHost: '/::1' })
  await g.time.settle()
  return (await result).response
}

export const described = (g: Harness) => g.coordinator.streams.describe('g')
