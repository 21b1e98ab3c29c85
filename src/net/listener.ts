import type { HostPort, NetworkError } from '../base/network.ts'

export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number]

export const usesTls = (protocol: SecurityProtocol): boolean => protocol.endsWith('SSL')
export const usesSasl = (protocol: SecurityProtocol): boolean => protocol.startsWith('SASL')

/** Parsed entry of `listeners`. */
export interface ListenerSpec {
  /** The name of the listener in upper case, as in Apache Kafka. */
  readonly name: string
  readonly securityProtocol: SecurityProtocol
  /**
   * The host to listen on. An empty host means all interfaces. `localhost` means both the IPv4 and the IPv6 loopback
   * address.
   */
  readonly host: string
  /** The port to listen on. With 0 the operating system chooses a free port. */
  readonly port: number
  /**
   * The address from `advertised.listeners`. Port 0 stands for the port that was bound, and an empty host stands for
   * this machine's host name.
   */
  readonly advertised?: HostPort
}

export interface ListenerTexts {
  readonly listeners: readonly string[]
  readonly 'advertised.listeners'?: readonly string[] | null
  readonly 'listener.security.protocol.map': string
}

/**
 * Looks up the security protocol of a listener in listener.security.protocol.map. The listener may belong to another
 * node. If the map has no entry for the listener, the result is PLAINTEXT, which is Apache Kafka's default for
 * controller listeners.
 */
export function securityProtocolOf(map: string, name: string): SecurityProtocol {
  return parseProtocolMap(map, []).get(normalName(name)) ?? 'PLAINTEXT'
}

interface Endpoint {
  name: string
  host: string
  port: number
}

/** Parses `listeners` and the related config keys (KIP-103). Each problem is reported as a message of one sentence. */
export function parseListeners(
  texts: ListenerTexts,
  /** The names of the controller listeners, whose protocol is PLAINTEXT by default. */
  controllerNames: readonly string[] = [],
): { listeners: ListenerSpec[]; errors: string[] } {
  const errors: string[] = []
  const protocols = parseProtocolMap(texts['listener.security.protocol.map'], errors)
  for (const name of controllerNames.map(normalName)) if (!protocols.has(name)) protocols.set(name, 'PLAINTEXT')
  const endpoints = parseEndpoints('listeners', texts.listeners, errors)
  const advertised = parseEndpoints('advertised.listeners', texts['advertised.listeners'] ?? [], errors)

  for (const [i, { port, host, name }] of endpoints.entries()) {
    const twin = endpoints.slice(0, i).find((other) => other.port === port && port !== 0 && clash(other.host, host))
    if (twin !== undefined) errors.push(`listeners: ${twin.name} and ${name} have the same port ${port}`)
  }
  for (const { name, host } of advertised) {
    if (!endpoints.some((listener) => listener.name === name)) {
      errors.push(`advertised.listeners: there is no listener ${name}; listeners has ${names(endpoints)}`)
    }
    if (isWildcard(host) && host !== '') {
      errors.push(`advertised.listeners: clients of ${name} cannot connect to ${host}; give a host name or address`)
    }
  }
  const listeners = endpoints.flatMap(({ name, host, port }): ListenerSpec[] => {
    const securityProtocol = protocols.get(name)
    if (securityProtocol === undefined) {
      errors.push(
        `listeners: ${name} has no security protocol; add ${name}:PLAINTEXT to listener.security.protocol.map`,
      )
      return []
    }
    const override = advertised.find((other) => other.name === name)
    const base = { name, securityProtocol, host, port }
    return [override === undefined ? base : { ...base, advertised: { host: override.host, port: override.port } }]
  })
  return { listeners, errors }
}

/** Returns whether the host is a wildcard address, which makes a listener bind all network interfaces. */
export function isWildcard(host: string): boolean {
  return host === '' || host === '0.0.0.0' || host === '::'
}

/** Returns `host:port`, with brackets around an IPv6 address. */
export function formatHostPort({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Like `formatHostPort`, but adds `by` to the port. Port 0, which means any free port, is not changed. */
export const formatShifted = ({ host, port }: HostPort, by: number): string =>
  formatHostPort({ host, port: port === 0 ? 0 : port + by })

function parseProtocolMap(text: string, errors: string[]): Map<string, SecurityProtocol> {
  const protocols = new Map<string, SecurityProtocol>()
  for (const pair of text.split(',').filter((item) => item.trim() !== '')) {
    const [name = '', protocol = ''] = pair.split(':').map((part) => part.trim())
    const known = SECURITY_PROTOCOLS.find((candidate) => candidate === protocol.toUpperCase())
    if (name === '' || known === undefined) {
      errors.push(
        `listener.security.protocol.map: '${pair}' is not NAME:PROTOCOL with one of ${SECURITY_PROTOCOLS.join(', ')}`,
      )
    } else {
      protocols.set(normalName(name), known)
    }
  }
  return protocols
}

function parseEndpoints(key: string, texts: readonly string[], errors: string[]): Endpoint[] {
  const endpoints: Endpoint[] = []
  for (const text of texts) {
    const [, name = '', bracketed, plain = '', port = ''] =
      /^([A-Za-z0-9_.-]+):\/\/(?:\[([0-9a-fA-F:.%]*)\]|([^[\]/]*)):(\d+)$/.exec(text.trim()) ?? []
    if (name === '' || Number(port) > 65535) {
      errors.push(`${key}: '${text}' is not NAME://host:port, such as PLAINTEXT://localhost:9092`)
    } else if (endpoints.some((other) => other.name === normalName(name))) {
      errors.push(`${key}: the name ${normalName(name)} appears twice`)
    } else {
      endpoints.push({ name: normalName(name), host: bracketed ?? plain, port: Number(port) })
    }
  }
  return endpoints
}

function normalName(name: string): string {
  return name.trim().toUpperCase()
}

/**
 * Returns whether listeners on these two hosts would conflict on the same port. They always do, unless one host is an
 * IPv4 address and the other an IPv6 address.
 */
function clash(one: string, other: string): boolean {
  const family = (host: string) => (host.includes(':') ? 6 : /^\d+\.\d+\.\d+\.\d+$/.test(host) ? 4 : undefined)
  const [first, second] = [family(one), family(other)]
  return first === undefined || second === undefined || first === second
}

function names(endpoints: readonly Endpoint[]): string {
  return endpoints.map(({ name }) => name).join(', ')
}

/**
 * Explains to the user why a port cannot be opened, and what to do. Returns undefined if the port is not the cause of
 * the error.
 */
export function portProblem(
  { code, holder }: Pick<NetworkError, 'code' | 'holder'>,
  address: HostPort,
): string | undefined {
  if (code === 'EADDRINUSE')
    return `port ${address.port} on ${address.host || 'this machine'} is in use by ${holder ?? 'another program'}. Stop it, or choose another port`
  if (code === 'EACCES')
    return `no permission to listen on ${formatHostPort(address)}; use a port above 1023, or run as a user with more rights`
  return undefined
}

/** A broker cannot see a port mapping, after which a connection arrives at an address that its client may not reach. */
export const PORT_MAPPING_ADVICE =
  "Behind a port mapping, set odradek.advertise.connected.address.enable=false to advertise this machine's name, or set " +
  'advertised.listeners'
