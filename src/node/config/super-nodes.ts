import type { Logger } from '../../base/logger.ts'
import { superUsersOf } from '../../security/config.ts'
import { ANONYMOUS, principalText, userPrincipal } from '../../security/principal.ts'
import type { OwnCredentials } from '../../security/sasl-settings.ts'
import type { NodeSasl } from '../sasl.ts'
import type { NodeTls } from '../tls.ts'
import type { BrokerConfig } from './config.ts'
import { isBroker, type NodeListeners } from './listeners.ts'

/**
 * Warns if super.users lacks the principal of this node. A node accepts only super users until it has read the ACLs. So
 * nodes that are not super users reject each other and never start.
 */
export function warnUnlessSuper(
  config: BrokerConfig,
  { interBroker, controller }: NodeListeners,
  { sasl, tls, logger }: { sasl: NodeSasl; tls: NodeTls | undefined; logger: Logger },
): void {
  if (config['authorizer.class.name'] === '') return
  const superUsers = superUsersOf(config['super.users'])
  // With OAUTHBEARER this node does not know its own user name until it gets a token, so the name cannot be looked up
  // in super.users.
  const userAt = (listener: string | undefined, login: OwnCredentials | undefined) =>
    login === undefined ? (tls?.ownUser(listener) ?? ANONYMOUS.name) : (login.user ?? [])
  const users = [
    isBroker(config) ? userAt(interBroker, sasl.toBrokers) : [],
    userAt(controller, sasl.toControllers),
  ].flat()
  const own = users.map((user) => principalText(userPrincipal(user)))
  const missing = [...new Set(own)].filter((principal) => !superUsers.includes(principal))
  if (missing.length === 0) return
  logger.warn(
    `super.users lacks ${missing.join(' and ')}, the principal of this node: add it on all nodes, or they will reject this node's requests`,
  )
}
