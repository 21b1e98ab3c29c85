import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { KafkaConfig } from 'kafkajs'
import { makeCertificate } from '../../src/security/tls/local-ca.ts'

/** How clients connect to a secured cluster. */
export interface Access {
  /** The path of a super user's client properties. */
  readonly commandConfig: string
  /** The settings of an application, which needs ACLs. */
  readonly kafkajs: Pick<KafkaConfig, 'ssl' | 'sasl' | 'connectionTimeout'>
}

export const PASSWORD = 'secret'
const SCRAM = 'SCRAM-SHA-256'
const ADMIN_LOGIN = `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${PASSWORD}";`

/** The arguments of `storage format` that create the users. */
export const FIRST_USERS = ['admin', 'shop'].flatMap((name) => [
  '--add-scram',
  `${SCRAM}=[name=${name},password=${PASSWORD}]`,
])

export const propertiesText = (properties: Readonly<Record<string, string>>): string =>
  Object.entries(properties)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('')

/** Writes the files with which `admin` logs in over TLS. The application is `shop`. */
export function writeAccess(dir: string, trusted: string): Access {
  const commandConfig = join(dir, 'admin.properties')
  writeFileSync(join(dir, 'ca.pem'), trusted)
  const properties = {
    'security.protocol': 'SASL_SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(dir, 'ca.pem'),
    'sasl.mechanism': SCRAM,
    'sasl.jaas.config': ADMIN_LOGIN,
  }
  writeFileSync(commandConfig, propertiesText(properties))
  const sasl = { mechanism: 'scram-sha-256', username: 'shop', password: PASSWORD } as const
  // kafkajs gives a handshake one second, which a busy machine exceeds.
  return { commandConfig, kafkajs: { ssl: { ca: trusted }, sasl, connectionTimeout: 10_000 } }
}

/** Returns "TLS with passwords" of docs/security.md, with ACLs, for nodes on 127.0.0.1. Its files go into `dir`. */
export function securedSetUp(dir: string): { config: Record<string, string>; access: Access } {
  const ca = makeCertificate({ name: 'soak CA', isCa: true })
  const { key, cert } = makeCertificate({ name: 'node', hosts: ['127.0.0.1', 'localhost'] }, ca)
  writeFileSync(join(dir, 'node.pem'), key + cert)
  const config = {
    'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SSL',
    'inter.broker.listener.name': 'PLAINTEXT',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': join(dir, 'node.pem'),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(dir, 'ca.pem'),
    'listener.name.controller.ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': SCRAM,
    'sasl.mechanism.inter.broker.protocol': SCRAM,
    'listener.name.plaintext.scram-sha-256.sasl.jaas.config': ADMIN_LOGIN,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin;User:CN=node',
  }
  return { config, access: writeAccess(dir, ca.cert) }
}
