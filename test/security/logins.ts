import type { Test } from 'tap'
import { createSystem } from '../../src/base/system/create-system.ts'
import { Connector } from '../../src/net/connector.ts'
import type { Peer } from '../../src/net/peer.ts'
import { clientLogin } from '../../src/node/sasl.ts'

/** Returns the client properties of a SCRAM or PLAIN login. */
export function withPassword(mechanism: string, user: string, password: string, more = '') {
  const module = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule'
  const jaas = `org.apache.kafka.common.security.${module} required username="${user}" password="${password}" ${more};`
  return { 'sasl.mechanism': mechanism, 'sasl.jaas.config': jaas }
}

/**
 * Opens a connection and logs in, using the given Kafka client properties. The connection is closed at the end of the
 * test.
 */
export async function logIn(t: Test, port: number, properties: Record<string, string>): Promise<Peer> {
  const system = createSystem()
  const login = clientLogin({ 'security.protocol': 'SASL_PLAINTEXT', ...properties }, system.random)
  const peer = await new Connector(system, { login }).connect({ host: '127.0.0.1', port }, { clientId: 'test' })
  t.teardown(() => peer.close())
  return peer
}
