import { silentLogger } from '../../base/logger.ts'
import { type HostPort, type Network, NetworkError } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import { type HttpAddress, parseHttpAddress } from '../../http/address.ts'
import { isWildcard, type ListenerSpec } from '../../net/listener.ts'
import { NetServer } from '../../net/server.ts'
import { ANONYMOUS } from '../../security/principal.ts'
import type { BrokerConfig } from '../config/config.ts'
import { ConfigError } from '../config/config-sources.ts'
import { refuseLockedDirs } from '../storage/start-checks.ts'

const CONNECT_TIMEOUT_MS = 500

type Address = Pick<ListenerSpec, 'name' | 'host' | 'port'>

interface HttpListener extends HttpAddress {
  readonly key: string
}

export type WantedAddress = Address | HttpListener

/** Returns the HTTP ports of a node. `at` is its place among the nodes of one process, which count the ports up. */
export function httpListenersOf(config: BrokerConfig, isBroker: boolean, at = 0): HttpListener[] {
  const keys = [
    ...(config['odradek.admin.listener'] ? (['odradek.admin.listener', 'odradek.metrics.listener'] as const) : []),
    ...(isBroker ? (['odradek.schema.registry.listener'] as const) : []),
    ...(at === 0 ? (['odradek.console.listener'] as const) : []),
  ]
  return keys.flatMap((key) => {
    const { host = '', port = 0 } = parseHttpAddress(config[key] ?? '') ?? {}
    return port === 0 ? [] : { key, host, port: port + at }
  })
}

/** Refuses a cluster in one process that would take one port twice, since its nodes count the ports up. */
export function refuseSharedPorts(addresses: readonly WantedAddress[]): void {
  const nameOf = (address: WantedAddress) => ('key' in address ? address.key : 'clients')
  const hostOf = ({ host }: WantedAddress) => (host === 'localhost' ? '127.0.0.1' : host)
  const overlap = (one: WantedAddress, other: WantedAddress) =>
    hostOf(one) === hostOf(other) || isWildcard(one.host) || isWildcard(other.host)
  for (const [at, one] of addresses.entries()) {
    const other = addresses.slice(0, at).find((each) => each.port === one.port && overlap(one, each))
    if (other && one.port !== 0)
      throw new ConfigError(
        `port ${one.port} would serve both ${nameOf(other)} and ${nameOf(one)}, since each further node takes the next port. Choose ports that lie further apart`,
      )
  }
}

/** Refuses a start on existing `dirs` if another program has one of its ports. */
export async function refuseTakenPorts(
  system: System,
  config: BrokerConfig,
  dirs: readonly string[],
  addresses: readonly WantedAddress[],
): Promise<void> {
  const fixed = addresses.filter(({ port }) => port !== 0)
  if (fixed.length === 0 || !dirs.some((dir) => system.disk.exists(dir))) return
  // A free port is not bound for a trial, since scripts take an open port for a broker that is ready.
  const answers = await Promise.all(fixed.map((address) => mayBeTaken(system.network, address)))
  const taken = fixed.filter((_, at) => answers[at])
  if (taken.length === 0) return
  refuseLockedDirs(system.disk, dirs)
  for (const address of taken) await ('key' in address ? bindHttp(address) : bind(system, config, address))
}

async function bindHttp({ key, ...at }: HttpListener): Promise<void> {
  const { openHttpServer } = await import('../../http/server.ts')
  await (await openHttpServer({ at, key, tables: [] })).close()
}

async function bind(system: System, config: BrokerConfig, address: Address): Promise<void> {
  const trial = new NetServer({
    system,
    config,
    logger: silentLogger,
    listeners: [{ ...address, securityProtocol: 'PLAINTEXT' }],
    hostName: '',
    principal: ANONYMOUS,
    dispatch: () => {
      throw new Error('a trial serves no request')
    },
    pipelined: () => false,
  })
  await trial.open()
  await trial.close()
}

/** A timeout proves nothing: on a busy machine it can come before the answer. */
async function mayBeTaken(network: Network, { host, port }: HostPort): Promise<boolean> {
  const hosts = host === 'localhost' || isWildcard(host) ? ['127.0.0.1', '::1'] : [host]
  const tries = await Promise.allSettled(
    hosts.map(async (host) => (await network.connect({ host, port }, { timeoutMs: CONNECT_TIMEOUT_MS })).destroy()),
  )
  return tries.some(
    (one) => one.status === 'fulfilled' || (one.reason instanceof NetworkError && one.reason.code === 'ETIMEDOUT'),
  )
}
