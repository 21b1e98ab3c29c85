// Finds the settings with which Apache Kafka keeps somebody out, and that have no effect here. A node that ignored one
// would let them in.
import { isLoopback } from '../../base/loopback.ts'
import { parseOverrides } from '../../net/config.ts'
import { type SecurityProtocol, securityProtocolOf, usesTls } from '../../net/listener.ts'
import type { BrokerConfig } from './config.ts'
import { revocationOption } from './java-options.ts'
import { isHostName, namesOtherBuilder } from './setting-warnings.ts'

type Settings = ReadonlyMap<string, string>

interface Restriction {
  readonly key: string
  /** The values that ask for nothing but what Odradek does. */
  readonly harmless?: RegExp
  readonly appliesTo: 'tls' | 'tokens' | 'controller'
  readonly ignored: string
}

const OWN_CHECKS = 'certificates would be checked only against the trust store'
const RESTRICTIONS: readonly Restriction[] = [
  {
    key: 'create.topic.policy.class.name',
    appliesTo: 'controller',
    ignored: 'the topics that it forbids would be created',
  },
  {
    key: 'alter.config.policy.class.name',
    appliesTo: 'controller',
    ignored: 'the changes that it forbids would be made',
  },
  {
    key: 'sasl.oauthbearer.jwt.validator.class',
    harmless: /^org\.apache\.kafka\.common\.security\.oauthbearer\.(Default|Broker)JwtValidator$/,
    appliesTo: 'tokens',
    ignored: 'tokens would be checked only by the sasl.oauthbearer keys',
  },
  {
    key: 'ssl.engine.factory.class',
    harmless: /^org\.apache\.kafka\.common\.security\.ssl\.DefaultSslEngineFactory$/,
    appliesTo: 'tls',
    ignored: OWN_CHECKS,
  },
  { key: 'ssl.trustmanager.algorithm', harmless: /^(Sun|Ibm)?(PKIX|X\.?509)$/i, appliesTo: 'tls', ignored: OWN_CHECKS },
]

const refusal = (setting: string, ignored: string, remedy = 'Remove it to accept that'): string =>
  `${setting} cannot be honoured here, so ${ignored}. ${remedy}.`

const nameOf = (listener: string): string => listener.split(':')[0]!.trim().toUpperCase()
const protocolOf = (values: BrokerConfig, listener: string): SecurityProtocol =>
  securityProtocolOf(values['listener.security.protocol.map'], nameOf(listener))
const controllerNames = (values: BrokerConfig): string[] =>
  values['controller.listener.names']?.split(',').map(nameOf) ?? []

/** Returns the names of the listeners that have TLS or SASL. */
export const securedListeners = (values: BrokerConfig): string[] =>
  values.listeners.filter((listener) => protocolOf(values, listener) !== 'PLAINTEXT').map(nameOf)

/** Apache Kafka does not start with these contradictions. Settling them by PLAINTEXT would open a secured node. */
function* fallbacksToPlaintext(values: BrokerConfig): Generator<string> {
  const [secured] = securedListeners(values)
  const mapped = values['listener.security.protocol.map'].split(',').map(nameOf)
  for (const listener of secured === undefined ? [] : values.listeners) {
    const [name, host] = [nameOf(listener), /:\/\/\[?(.*?)\]?:[^:]*$/.exec(listener)?.[1] ?? '']
    if (controllerNames(values).includes(name) && !mapped.includes(name) && !isLoopback(host))
      yield `listener.security.protocol.map lacks ${name}, which would be open to all while ${secured} is secured. ` +
        `Add ${name} with its protocol; in a trusted network that may be ${name}:PLAINTEXT.`
  }
  const [wanted, named] = [values['security.inter.broker.protocol'], values['inter.broker.listener.name']]
  if (wanted === 'PLAINTEXT' || !values['process.roles'].includes('broker') || controllerNames(values).length === 0)
    return
  const clients = values.listeners.filter((listener) => !controllerNames(values).includes(nameOf(listener)))
  const used = named ?? clients.find((listener) => protocolOf(values, listener) === wanted) ?? clients[0]
  if (used !== undefined && protocolOf(values, used) === 'PLAINTEXT')
    yield `security.inter.broker.protocol is ${wanted}, but the brokers would replicate over ${nameOf(used)} without it. ` +
      'Remove that key, and choose a listener with inter.broker.listener.name.'
}

/** Returns a message for each such setting. One that would restrict nothing on this node, as for TLS without TLS, passes. */
export function* ignoredRestrictions(
  values: BrokerConfig,
  settings: Settings,
  environment: Readonly<Record<string, string | undefined>>,
): Generator<string> {
  const applies = {
    tls: [...values.listeners, ...controllerNames(values)].some((one) => usesTls(protocolOf(values, one))),
    tokens: [...settings].some(
      ([name, value]) => name.endsWith('sasl.enabled.mechanisms') && /OAUTHBEARER/i.test(value),
    ),
    controller: values['process.roles'].includes('controller'),
  }
  const option = applies.tls ? revocationOption(environment) : undefined
  if (option !== undefined)
    yield refusal(
      option,
      'revoked certificates would be accepted',
      'Deny their principals with ACLs or replace the CA, and then remove the option',
    )
  for (const [name, text] of settings) {
    const value = text.trim()
    const found = RESTRICTIONS.find(
      ({ key }) => name === key || (name.startsWith('listener.name.') && name.endsWith(`.${key}`)),
    )
    if (found && value !== '' && applies[found.appliesTo] && !found.harmless?.test(value))
      yield refusal(name, found.ignored)
    if (values['authorizer.class.name'] !== '' && namesOtherBuilder(name, value))
      yield refusal(
        name,
        'clients would get other principals than your ACLs name',
        'Remove it; for certificates, use ssl.principal.mapping.rules',
      )
  }
  yield* fallbacksToPlaintext(values)
  for (const [host, limit] of parseOverrides(values['max.connections.per.ip.overrides']) ?? [])
    if (limit === 0 && isHostName(host) && values['max.connections.per.ip'] > 0)
      yield refusal(`${host}:0 in max.connections.per.ip.overrides`, 'that host could connect', 'Give its IP address')
}
