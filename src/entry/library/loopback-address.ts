import { loopbackHost } from '../../base/loopback.ts'
import { formatHostPort, isWildcard } from '../../net/listener.ts'
import { nodeListeners } from '../../node/config/listeners.ts'
import type { NodeSetup } from '../../node/config/options.ts'

/**
 * Advertises the loopback address in place of `localhost`, unless advertised.listeners is set. `bootstrapServers` has
 * that address, and clients take two names for two brokers.
 */
export function withLoopbackAddress<Setup extends NodeSetup>(setup: Setup): Setup {
  const { values } = setup.config
  if (values['advertised.listeners'] !== null || !values.listeners.some((one) => one.includes('//localhost:')))
    return setup
  // An empty host and port 0 stand for what the listener has bound.
  const advertised = nodeListeners(values).clients.map(({ name, host }) => {
    const address = { host: host === 'localhost' ? loopbackHost() : isWildcard(host) ? '' : host, port: 0 }
    return `${name}://${formatHostPort(address)}`
  })
  return { ...setup, config: { ...setup.config, values: { ...values, 'advertised.listeners': advertised } } }
}
