import { kafkaFacts } from '../fixtures/kafka/facts.ts'

/**
 * Matches the APIs that this broker serves from v0 on. Apache Kafka 4 has dropped their oldest versions (KIP-896), but
 * this broker keeps them for old clients.
 */
const FROM_V0 = new RegExp(
  '^(Fetch|ListOffsets|Offset(Commit|Fetch|ForLeaderEpoch)|(Create|Delete)Topics|WriteTxnMarkers|\\w+Acls|' +
    'DescribeConfigs|AlterReplicaLogDirs|DescribeLogDirs|\\w+DelegationToken)$',
)

/** Returns the APIs and versions that ApiVersions must list: those of Apache Kafka, and the old versions. */
export function servedApis(listener: 'broker' | 'controller') {
  const apis = kafkaFacts<{ listener: string; key: number; name: string; min: number; max: number }>('offered-apis')
  // On a controller listener Fetch reads the metadata log, which no old client does.
  const isFromV0 = (name: string) => FROM_V0.test(name) && !(name === 'Fetch' && listener === 'controller')
  return apis.filter((api) => api.listener === listener).map((api) => (isFromV0(api.name) ? { ...api, min: 0 } : api))
}
