import { systemRandom } from '../base/system/random.ts'
import { ConfigError } from '../node/config/config.ts'
import type { SaslOptions } from './option-types.ts'

/** Returns the broker configs for the option `sasl`. Nodes log in to each other with a password that only they know. */
export function saslConfig(sasl: SaslOptions | undefined): Record<string, string> {
  if (sasl === undefined) return {}
  if (typeof sasl?.oauthbearer !== 'function')
    throw new ConfigError('sasl.oauthbearer must be a function that returns the user of a token.')
  const password = systemRandom.bytes(16).toString('hex')
  const users = `username="node" password="${password}" user_node="${password}"`
  return {
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': 'OAUTHBEARER,PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required ${users};`,
  }
}
