import { boolean, type ConfigOf, className, configTable, int, list, long, password, string } from '../base/config.ts'
import { oauthConfig } from './oauth/config.ts'
import { parsePrincipal } from './principal.ts'

/** The only supported authorizer. */
const STANDARD_AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
/**
 * The only supported value of `principal.builder.class`. Any other value is refused, because ignoring the setting would
 * give clients principals that do not match the ACLs.
 */
const DEFAULT_PRINCIPALS = 'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder'

/**
 * The configuration keys for authentication and authorization. The SASL keys can have the prefix
 * `listener.name.<listener>.`. The key connections.max.reauth.ms can also have the prefix
 * `listener.name.<listener>.<mechanism>.`.
 */
export const securityConfig = configTable({
  ...oauthConfig,
  'sasl.enabled.mechanisms': list({
    default: ['GSSAPI'],
    update: 'per-broker',
    needsRestart: true,
    doc: 'SASL mechanisms of SASL_PLAINTEXT and SASL_SSL listeners: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER.',
  }),
  'sasl.mechanism.inter.broker.protocol': string({
    default: 'GSSAPI',
    update: 'per-broker',
    needsRestart: true,
    doc: 'SASL mechanism with which this broker authenticates to other brokers.',
  }),
  'sasl.server.callback.handler.class': className({
    default: null,
    doc: "With the prefix listener.name.<listener>.oauthbearer: Apache Kafka's validator of signed tokens, or that of unsigned tokens.",
  }),
  'sasl.mechanism.controller.protocol': string({
    default: 'GSSAPI',
    doc: 'SASL mechanism with which this node authenticates to controllers.',
  }),
  'sasl.jaas.config': password({
    default: null,
    update: 'per-broker',
    needsRestart: true,
    doc: 'Login module and its options, for mechanisms without a listener.name.<listener>.<mechanism>.sasl.jaas.config.',
  }),
  'sasl.server.max.receive.size': int({
    default: 524288,
    doc: 'Maximum size of a request before authentication, in bytes.',
  }),
  'connections.max.reauth.ms': long({
    default: 0,
    doc: 'Milliseconds after which a SASL client must authenticate again on its connection; never if 0.',
  }),
  'connection.failed.authentication.delay.ms': int({
    default: 100,
    min: 0,
    doc: 'Milliseconds by which the response to a failed authentication is delayed.',
  }),
  'authorizer.class.name': string({
    default: '',
    doc: `Class that authorizes requests: ${STANDARD_AUTHORIZER}, by ACLs. Empty: every client may do everything.`,
    validate: (name) =>
      name === '' || name === STANDARD_AUTHORIZER
        ? undefined
        : `the only supported authorizer is ${STANDARD_AUTHORIZER}`,
  }),
  'principal.builder.class': className({
    default: DEFAULT_PRINCIPALS,
    update: 'per-broker',
    needsRestart: true,
    doc: 'Maps users to the principals in ACLs: alice becomes User:alice. Only the default is supported.',
    validate: (name) =>
      name === DEFAULT_PRINCIPALS ? undefined : `the only supported principal builder is ${DEFAULT_PRINCIPALS}`,
  }),
  'super.users': string({
    default: '',
    unlisted: true,
    doc: 'Principals that may do everything, regardless of ACLs: User:alice;User:bob. Must include the brokers and controllers.',
    validate: (text) => {
      const wrong = superUsersOf(text).find((user) => parsePrincipal(user) === undefined)
      return wrong === undefined ? undefined : `${wrong} is not a principal such as User:alice; separate several by ;`
    },
  }),
  'allow.everyone.if.no.acl.found': boolean({
    default: false,
    unlisted: true,
    doc: 'Whether every client may do everything to a resource without ACLs.',
  }),
})

export function superUsersOf(text: string): string[] {
  return text.split(';').flatMap((user) => (user.trim() === '' ? [] : user.trim()))
}

export type SecurityConfig = ConfigOf<typeof securityConfig>
