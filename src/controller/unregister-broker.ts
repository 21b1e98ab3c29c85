import type { UnregisterBrokerRequest, UnregisterBrokerResponse } from '../../protocol/api/64-unregister-broker.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { partitionChanges } from './leadership.ts'
import type { Decision, DecisionConfig } from './ports.ts'

/**
 * Removes the registration of a broker. The broker is also removed from the ISRs and the lists of eligible leader
 * replicas (ELR), since its replicas may lack records if it comes back. If ELR is disabled, however, the last member of
 * an ISR stays in that ISR. The broker stays in the replica list of each of its partitions until that partition is
 * reassigned.
 */
export function unregisterBroker(
  image: MetadataImage,
  { brokerId }: UnregisterBrokerRequest,
  config: DecisionConfig,
): Decision<typeof UnregisterBrokerResponse.Input> {
  const broker = image.cluster.brokers.get(brokerId)
  if (broker === undefined) {
    const errorMessage = `broker ${brokerId} is not registered`
    return {
      records: [],
      response: { throttleTimeMs: 0, errorCode: ErrorCode.BROKER_ID_NOT_REGISTERED, errorMessage },
    }
  }
  return {
    records: [
      ...partitionChanges(image, brokerId, 'LOST_DATA', config),
      record('UnregisterBrokerRecord', 0, { brokerId, brokerEpoch: BigInt(broker.epoch) }),
    ],
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null },
    mayBeSplit: true,
  }
}
