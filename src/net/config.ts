import { boolean, type ConfigOf, configTable, enumeration, int, list, long, string } from '../base/config.ts'

const INT_MAX = 2 ** 31 - 1

/** Configuration keys of listeners and connections. */
export const netConfig = configTable({
  listeners: list({
    default: ['PLAINTEXT://localhost:9092'],
    notEmpty: true,
    update: 'per-broker',
    needsRestart: true,
    doc: 'Listener addresses, as NAME://host:port. Empty host: all interfaces. localhost: 127.0.0.1 and ::1. Port 0: the operating system chooses.',
  }),
  'advertised.listeners': list({
    default: null,
    notEmpty: true,
    doc: 'Addresses that clients get, as NAME://host:port, for listeners where they differ. Port 0: the port of the listener.',
  }),
  'odradek.advertise.connected.address.enable': boolean({
    default: false,
    doc: "Whether a listener on all interfaces gives each client the address that it has connected to, instead of the machine's name. It has no effect with TLS, on a listener in advertised.listeners, or if the cluster can have nodes in other processes.",
  }),
  'listener.security.protocol.map': string({
    default: 'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    update: 'per-broker',
    needsRestart: true,
    doc: 'Security protocol of each listener name, as NAME:PROTOCOL pairs.',
  }),
  'inter.broker.listener.name': string({
    default: null,
    doc: 'Listener for connections between brokers. Unset: the one with security.inter.broker.protocol.',
  }),
  'security.inter.broker.protocol': enumeration({
    values: ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'],
    default: 'PLAINTEXT',
    doc: 'Security protocol between brokers if inter.broker.listener.name is unset.',
  }),
  'socket.send.buffer.bytes': int({
    default: 102400,
    inert: true,
    doc: 'Accepted without effect: the operating system sizes send buffers.',
  }),
  'socket.receive.buffer.bytes': int({
    default: 102400,
    inert: true,
    doc: 'Accepted without effect: the operating system sizes receive buffers.',
  }),
  'socket.request.max.bytes': int({
    default: 104857600,
    min: 1,
    doc: 'Maximum size of a request. A larger one closes the connection.',
  }),
  'socket.listen.backlog.size': int({
    default: 50,
    min: 1,
    doc: 'Maximum number of connections that wait to be accepted.',
  }),
  'connections.max.idle.ms': long({
    default: 600000,
    doc: 'Milliseconds after which an idle connection is closed; never if negative.',
  }),
  'max.connections': int({
    default: INT_MAX,
    min: 0,
    update: 'cluster-wide',
    doc: 'Maximum number of connections to this broker. Up to socket.listen.backlog.size more wait until one closes.',
  }),
  'max.connections.per.ip': int({
    default: INT_MAX,
    min: 0,
    update: 'cluster-wide',
    doc: 'Maximum number of connections from one address. Further ones are closed at once.',
  }),
  'max.connections.per.ip.overrides': string({
    default: '',
    update: 'cluster-wide',
    doc: 'Exceptions to max.connections.per.ip, as address:count pairs.',
    validate: (text) => (parseOverrides(text) === undefined ? 'expected pairs such as 127.0.0.1:10,::1:10' : undefined),
  }),
  'queued.max.requests': int({
    default: 500,
    min: 1,
    inert: true,
    doc: 'Accepted without effect: there is no common request queue.',
  }),
  'queued.max.request.bytes': long({
    default: -1,
    doc: 'Memory for the requests of all clients; at the limit, large requests wait. Unset: at most 128 MiB and a sixteenth of the memory, and less while other budgets need it. Not positive: no limit.',
  }),
  'odradek.client.turns.enable': boolean({
    default: true,
    doc: 'Whether the requests of clients wait while they would keep the node from its timers and from other nodes.',
  }),
  'odradek.dns.last.address.enable': boolean({
    default: true,
    doc: 'Whether the last address of a host name serves while its look-up is slow or fails. It applies to the whole process.',
  }),
  'odradek.refer.clients.enable': boolean({
    default: true,
    doc: 'Whether a broker of a cluster sends clients to the other brokers while it starts, has max.connections, or knows that its metadata is outdated.',
  }),
  'odradek.port.check.delay.ms': int({
    default: 15_000,
    min: -1,
    doc: 'Milliseconds after which a starting voter without a majority lets checks of its client ports pass, for voters that start in order. -1 means never.',
  }),
  'odradek.proxy.detection.enable': boolean({
    default: true,
    doc: 'Whether a node takes a changed source port for a proxy, behind which a failover waits for timeouts. Turn it off on all nodes behind a NAT without proxies.',
  }),
  'odradek.sendfile.enable': boolean({
    default: true,
    doc: 'Whether fetched records go from the page cache to the socket without a copy. It applies on Linux, to listeners without TLS.',
  }),
  'num.network.threads': int({
    default: 3,
    min: 1,
    update: 'cluster-wide',
    inert: true,
    doc: 'Accepted without effect: one event loop handles all connections.',
  }),
})
export type NetConfig = ConfigOf<typeof netConfig>

/**
 * Parses comma-separated `address:count` pairs. Returns undefined if the text is invalid. Each pair is split at its
 * last colon, because an IPv6 address contains colons.
 */
export function parseOverrides(text: string): ReadonlyMap<string, number> | undefined {
  const overrides = new Map<string, number>()
  for (const pair of text.split(',').filter((item) => item.trim() !== '')) {
    const [, address, count] = /^\s*(\S+):(\d+)\s*$/.exec(pair) ?? []
    if (address === undefined || count === undefined) return undefined
    overrides.set(address, Number(count))
  }
  return overrides
}
