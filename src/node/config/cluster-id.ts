import { createHash } from 'node:crypto'
import type { BrokerConfig } from './config.ts'

/**
 * Derives a default cluster id by hashing the configured controller addresses, so that separately started nodes get the
 * same id. If no such addresses are configured, the result is undefined, and the node picks a random id.
 */
export function clusterIdByConfig(config: BrokerConfig): string | undefined {
  const voters = config['controller.quorum.voters']
  const servers = config['controller.quorum.bootstrap.servers']
  const others = voters.length > 0 ? voters : servers
  if (others.length === 0) return undefined
  return uuidOf([...others].sort().join(','))
}

/** Tells a node that the controllers have refused where its cluster id comes from, and how to set another. */
export function otherClusterAdvice(config: BrokerConfig, ownId: string): string {
  const origin = ownId === clusterIdByConfig(config) ? ", which it has derived from the controllers' addresses" : ''
  return `this node has the cluster id ${ownId}${origin}; "odradek cluster" shows that of the cluster. If this node is new, stop it, empty its log directories, and give it that id with "odradek storage format --cluster-id" or CLUSTER_ID`
}

/**
 * Derives a UUID (version 8 of RFC 9562) from a name, and returns it in Kafka's Base64 form. As in Kafka, the result
 * never starts with `-`.
 */
function uuidOf(name: string): string {
  for (let attempt = 0; ; attempt++) {
    const bytes = createHash('sha256').update(`odradek cluster ${attempt} ${name}`).digest().subarray(0, 16)
    bytes[6] = (bytes[6]! & 0x0f) | 0x80
    bytes[8] = (bytes[8]! & 0x3f) | 0x80
    const text = bytes.toString('base64url')
    if (!text.startsWith('-')) return text
  }
}
