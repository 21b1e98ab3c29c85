import { ErrorCode } from '../../../protocol/errors.ts'
import { ConsumerProtocolAssignment } from '../../../protocol/group/consumer-protocol-assignment.ts'
import { ConsumerProtocolSubscription } from '../../../protocol/group/consumer-protocol-subscription.ts'
import type { AnyMessage } from '../../../protocol/schema/message.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { decodeAssignment } from '../../../src/coordinator/group/consumer/embedded-protocol.ts'
import type { World } from '../world.ts'
import { type ClassicGroup, ClassicMember } from './classic-member.ts'
import { type GroupOptions, SimulatedGroup } from './group.ts'
import { Member } from './member.ts'
import { GROUP_TOPICS } from './plan.ts'
import { byId, consumerProtocol } from './protocols.ts'

export const MIGRATING_GROUP = 'migrants'
/** Members of the consumer protocol commit to the other topic, so the classic members can check their commits. */
const TOPIC = GROUP_TOPICS[1]

function embedded<M extends AnyMessage>(message: M, value: M['Input']): Buffer {
  const writer = new Writer()
  writer.int16(0)
  message.encode(writer, 0, value)
  return Buffer.from(writer.finishContiguous())
}

/** A group whose members start with either protocol. The migration policy may keep those of one protocol out. */
export function migratingGroup(world: World, partitions: number, newClient: GroupOptions['newClient']): SimulatedGroup {
  const protocol = consumerProtocol('uniform', MIGRATING_GROUP, [TOPIC])
  const classic: ClassicGroup = {
    groupId: MIGRATING_GROUP,
    items: Array.from({ length: partitions }, (_, index) => `${TOPIC}:${index}`),
    committed: new Map(),
    protocolType: 'consumer',
    subscription: embedded(ConsumerProtocolSubscription, { topics: [TOPIC], userData: null }),
    refusals: [ErrorCode.INCONSISTENT_GROUP_PROTOCOL],
    encode: (items) =>
      embedded(ConsumerProtocolAssignment, {
        assignedPartitions: byId(items).map(([topic, partitions]) => ({ topic, partitions })),
        userData: null,
      }),
    decode: (bytes) =>
      decodeAssignment(bytes)?.assignedPartitions.flatMap(({ topic, partitions }) =>
        partitions.map((partition) => `${topic}:${partition}`),
      ),
    shownAs: (item) => item.replace(TOPIC, world.newestImage!.topics.byName.get(TOPIC)!.id),
  }
  return new SimulatedGroup(world, {
    protocol,
    items: partitions,
    mayKeepOut: true,
    newClient,
    newMember: (seat) =>
      seat.process.client.random.below(2) === 0
        ? new ClassicMember(world, classic, seat)
        : new Member(world, { ...seat, protocol }),
  })
}
