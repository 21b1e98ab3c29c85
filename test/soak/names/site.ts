import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { makeCertificate } from '../../../src/security/tls/local-ca.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { REPLICATED } from '../cluster.ts'
import { hostOf, type Namespaces } from '../namespaces.ts'
import { COMBINED, Nodes } from '../nodes.ts'
import { NameServers } from './name-servers.ts'

export const IDS = [1, 2, 3]
const SERVERS = [hostOf(253), hostOf(254)]
const INTERNAL_PORT = 9094

export const nameOf = (id: number) => `node-${id}.odradek.test`

/** The network around three nodes. They ask two mock name servers, while the clients have a hosts file. */
export class Site {
  readonly dns = new NameServers()
  readonly #dir = mkdtempSync(join(tmpdir(), 'odradek-names-'))
  readonly hosts = this.#file('hosts', '')
  readonly #namespaces: Namespaces
  readonly #filtered = new Set<number>()

  constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces
  }

  async open(): Promise<void> {
    execFileSync('ip', ['addr', 'add', `${SERVERS[0]}/24`, 'dev', 'bridge'])
    execFileSync('mount', ['--bind', this.hosts, '/etc/hosts'])
    for (const host of SERVERS) await this.dns.listen(host)
  }

  close(): void {
    this.dns.close()
    rmSync(this.#dir, { recursive: true })
  }

  /** Starts a cluster with the default timeouts. TLS applies between the nodes. */
  start(random: SeededRandom, hasTls: boolean): Promise<Nodes> {
    this.heal()
    for (const id of IDS) this.move(id, hostOf(id))
    const resolver = this.#file('resolv.conf', `${SERVERS.map((host) => `nameserver ${host}\n`).join('')}search .\n`)
    const hosts = this.#file('hosts-of-nodes', '127.0.0.1 localhost\n')
    const script = 'mount --bind "$1" /etc/resolv.conf; mount --bind "$2" /etc/hosts; shift 2; exec "$@"'
    return Nodes.start({
      random,
      roles: COMBINED,
      config: { ...REPLICATED, 'offsets.topic.num.partitions': '3', ...(hasTls && this.#tlsConfig()) },
      host: nameOf,
      prefix: (id) => ['ip', 'netns', 'exec', this.#namespaces.of(id), 'sh', '-ec', script, 'sh', resolver, hosts],
      configOf: (plain) => {
        const named = hasTls ? `${plain},SSL://${/node-[^:]+/.exec(plain)}:${INTERNAL_PORT}` : plain
        return { listeners: named.replaceAll(/node-[^:]+/g, '0.0.0.0'), 'advertised.listeners': named }
      },
    })
  }

  /** Gives a node another address, and lets its name lead there. */
  move(id: number, address: string): void {
    this.#namespaces.run(id, 'sh', '-ec', `ip -4 addr flush dev eth0; ip addr add ${address}/24 dev eth0`)
    this.dns.addresses.set(nameOf(id), address)
    writeFileSync(this.hosts, Array.from(this.dns.addresses, ([name, to]) => `${to} ${name}\n`).join(''))
  }

  /** Silently drops the packets that reach a node and match this expression of nftables. */
  drop(id: number, match: string): void {
    this.#filtered.add(id)
    const chain = 'add table ip soak; add chain ip soak in { type filter hook input priority 0; }'
    this.#namespaces.run(id, 'nft', `${chain}; add rule ip soak in ${match} drop`)
  }

  /** Drops all further packets of the connections between nodes that have been idle for `idleMs`. Returns their number. */
  forgetIdle(idleMs: number): number {
    const ends = IDS.flatMap((id) => {
      const sockets = this.#namespaces.run(id, 'ss', '-tinHO', 'state', 'established')
      const idle = [...sockets.matchAll(/:(\d+) +([\d.]+):(\d+) .* lastrcv:(\d+)/g)].filter(
        ([, , host, , ms]) => !SERVERS.includes(host!) && Number(ms) >= idleMs,
      )
      for (const [, own, host, port] of idle) this.drop(id, `ip saddr ${host} tcp sport ${port} tcp dport ${own}`)
      return idle
    })
    return Math.ceil(ends.length / 2)
  }

  heal(): void {
    this.dns.fault = () => undefined
    for (const id of this.#filtered) this.#namespaces.run(id, 'nft', 'delete table ip soak')
    this.#filtered.clear()
  }

  #tlsConfig() {
    const ca = makeCertificate({ name: 'soak CA', isCa: true })
    const { key, cert } = makeCertificate({ name: 'node', hosts: IDS.map(nameOf) }, ca)
    return {
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL',
      'inter.broker.listener.name': 'SSL',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': this.#file('node.pem', key + cert),
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': this.#file('ca.pem', ca.cert),
    }
  }

  #file(name: string, content: string): string {
    writeFileSync(join(this.#dir, name), content)
    return join(this.#dir, name)
  }
}
