import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pass } from 'node:timers/promises'
import { cpuSeconds } from '../../../bench/child.ts'
import { newCa } from '../../../src/entry/library/local-security.ts'
import { makeCertificate } from '../../../src/security/tls/local-ca.ts'
import { Program, ready, run } from '../../../test/node/broker-process.ts'
import { freePortRow, releasePorts } from '../../../test/ports.ts'
import { Container } from '../../../test/soak/small/container.ts'
import { Link } from '../../lib/link.js'

export const PASSWORD = 'secret'
const HOST = '127.0.0.1'
const FORMAT = ['storage', 'format', '--cluster-id=cHJldmlvdXMtcmVsZWFzZQ', '--no-initial-controllers']
/** Each has a port for each broker. */
const USES = ['clients', 'proxy', 'inner', 'controller', 'registry', 'console', 'metrics', 'controls']

/** The brokers of one build in the surroundings of one case, started from the command line. */
export class Cluster {
  dir = mkdtempSync(join(tmpdir(), 'odradek-previous-'))
  clientDir = join(this.dir, 'client')
  programs = []
  toControllers = []
  #case
  #proxies = []
  #containers = []
  #endedCpuSeconds = 0

  constructor(binary, drawn) {
    this.command = [process.execPath, binary]
    this.#case = drawn
    this.brokers = drawn.layout.brokers
    this.hasLogins = drawn.security.hasLogins === true
  }

  /** If the other voters are late, `meanwhile` gets an address of the first one that needs no login. */
  async start(meanwhile) {
    const { layout, memory, path, work, event, start } = this.#case
    this.firstPort = await freePortRow(USES.length * this.brokers)
    const each = (length, make) => Promise.all(Array.from({ length }, (_, at) => make(at)))
    if (path.hasProxies)
      this.#proxies = await each(this.brokers, (at) =>
        new Link({ target: this.#port('clients', at), isOpaque: true }).open(this.#port('proxy', at)),
      )
    if (layout.processes > 1 && (path.hasProxies || event.cutsControllers))
      this.toControllers = await each(this.brokers, (at) => new Link({ target: this.#port('controller', at) }).open())
    if (memory.mib) this.#containers = await each(layout.processes, () => new Container(memory.mib))
    if (this.hasLogins) this.#writeKeys()
    this.addresses = await each(this.brokers, (at) => this.#address(path.hasProxies ? 'proxy' : 'clients', at))
    this.registry = `http://${this.#address('registry', layout.processes - 1)}`
    this.console = `http://${this.#address('console', 0)}`
    this.controls = `http://${this.#address('controls', 0)}`
    this.metrics = `http://${this.#address('metrics', 0)}`
    if (this.brokers === 1 && { ...work.config, ...event.config }['odradek.profile'] === 'production')
      await run([...FORMAT, '--data-dir', join(this.dir, 'data-0')], { command: this.command })
    await Promise.all([
      each(layout.processes, (at) => pass(at > 0 ? start.lateMs : 0).then(() => this.#launch(at))),
      start.lateMs && meanwhile(this.#address('inner', 0)),
    ])
  }

  #writeKeys() {
    const { cert, key } = newCa()
    mkdirSync(this.clientDir)
    writeFileSync(join(this.clientDir, 'ca.pem'), cert)
    writeFileSync(join(this.clientDir, 'ca.key'), key)
    const own = makeCertificate({ name: 'broker', hosts: [HOST] }, { cert, key })
    writeFileSync(join(this.dir, 'broker.pem'), own.key + own.cert)
    this.ca = cert
  }

  #port = (use, at) => this.firstPort + USES.indexOf(use) * this.brokers + at
  #address = (use, at) => `${HOST}:${this.#port(use, at)}`

  #launch(at) {
    const { layout, memory, work, event } = this.#case
    const config = {
      'advertised.listeners': `PLAINTEXT://${this.addresses[at]}`,
      ...(layout.processes > 1 && this.#memberConfig(at)),
      ...(this.hasLogins && {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:admin;User:ANONYMOUS',
      }),
      ...(work.hasControls && { 'odradek.controls.token': PASSWORD }),
      ...work.config,
      ...event.config,
    }
    const args = [
      ['start', '--data-dir', join(this.dir, `data-${at}`)],
      layout.processes === 1 ? ['--brokers', this.brokers, '--host', HOST, '--port', this.firstPort] : [],
      this.hasLogins && layout.processes === 1
        ? ['--tls', '--sasl', `scram-sha-256=admin:${PASSWORD}`, '--client-dir', this.clientDir]
        : [],
      work.hasRegistry ? ['--schema-registry', this.#port('registry', at)] : [],
      work.hasControls ? ['--controls', this.#port('controls', at)] : [],
      memory.hasConsole ? ['--console', this.#port('console', at)] : [],
      memory.hasMetrics ? ['--metrics', this.#port('metrics', at)] : [],
      ...Object.entries(config).map(([key, value]) => ['--set', `${key}=${value}`]),
    ].flat()
    // Otherwise the cluster id follows from the list of voters, in which the nodes then differ.
    const env = this.#case.start.ownName ? { CLUSTER_ID: 'cHJpdmF0ZS1uYW1lcy0wMQ' } : {}
    this.programs[at] = new Program({ command: this.command, args, env, prefix: this.#containers[at]?.prefix })
    return ready(this.programs[at])
  }

  #memberConfig(at) {
    const { ownName } = this.#case.start
    const port = this.#port('controller', at)
    const voter = (index) =>
      ownName && index === at
        ? `${ownName}:${port}`
        : (this.toControllers[index]?.address ?? this.#address('controller', index))
    const inner = `INNER://${this.#address('inner', at)}`
    const protocol = this.hasLogins ? 'SASL_SSL' : 'PLAINTEXT'
    return {
      'node.id': at + 1,
      'process.roles': 'broker,controller',
      'controller.quorum.voters': this.addresses.map((_, index) => `${index + 1}@${voter(index)}`),
      listeners: `PLAINTEXT://${this.#address('clients', at)},${inner},CONTROLLER://${ownName ? '' : HOST}:${port}`,
      'advertised.listeners': `PLAINTEXT://${this.addresses[at]},${inner}${ownName ? '' : `,CONTROLLER://${voter(at)}`}`,
      'listener.security.protocol.map': `PLAINTEXT:${protocol},INNER:PLAINTEXT,CONTROLLER:PLAINTEXT`,
      'controller.listener.names': 'CONTROLLER',
      'inter.broker.listener.name': 'INNER',
      ...(this.hasLogins && {
        'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.location': join(this.dir, 'broker.pem'),
      }),
    }
  }

  /** The flags with which a command is a super user at the last broker. */
  get adminFlags() {
    if (this.programs.length > 1) return ['-b', this.#address('inner', this.brokers - 1)]
    const login = this.hasLogins ? ['--command-config', join(this.clientDir, 'client.properties')] : []
    return ['-b', this.addresses.at(-1), ...login]
  }

  async restart({ at = 0, by = 'SIGTERM', meanwhile } = {}) {
    const program = this.programs[at]
    if (program.exit) throw new Error('the broker has ended before its restart')
    this.#endedCpuSeconds += cpuSeconds(program.child.pid)
    program.signal(by)
    const { code, signal } = await program.exited
    if (code !== 0 && by === 'SIGTERM') throw new Error(`the stop ended with ${code ?? signal}`)
    await meanwhile?.()
    await this.#launch(at)
  }

  /** Stays 0 without /proc. */
  get cpuSeconds() {
    return this.programs.reduce((sum, { child }) => sum + cpuSeconds(child.pid), this.#endedCpuSeconds)
  }

  async remove() {
    await Promise.all(this.programs.map((program) => program.kill()))
    for (const link of [...this.#proxies, ...this.toControllers]) link.close()
    await Promise.all(this.#containers.map((container) => container.remove()))
    releasePorts(Array.from({ length: USES.length * this.brokers }, (_, at) => this.firstPort + at))
    rmSync(this.dir, { recursive: true, force: true })
  }
}
