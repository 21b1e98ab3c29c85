// Finds the settings with which Apache Kafka keeps somebody out, and that have no effect here. A node that ignored one
// would let them in.
import { parseOverrides } from '../../net/config.ts'
import { securityProtocolOf, usesTls } from '../../net/listener.ts'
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

function hasTls(values: BrokerConfig): boolean {
  const listeners = [...values.listeners, ...(values['controller.listener.names']?.split(',') ?? [])]
  return listeners.some((one) =>
    usesTls(securityProtocolOf(values['listener.security.protocol.map'], one.split(':')[0]!.trim())),
  )
}

/** Returns a message for each such setting. One that would restrict nothing on this node, as for TLS without TLS, passes. */
export function* ignoredRestrictions(
  values: BrokerConfig,
  settings: Settings,
  environment: Readonly<Record<string, string | undefined>>,
): Generator<string> {
  const applies = {
    tls: hasTls(values),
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
  for (const [host, limit] of parseOverrides(values['max.connections.per.ip.overrides']) ?? [])
    if (limit === 0 && isHostName(host) && values['max.connections.per.ip'] > 0)
      yield refusal(`${host}:0 in max.connections.per.ip.overrides`, 'that host could connect', 'Give its IP address')
}
