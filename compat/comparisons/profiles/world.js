import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Client } from '../../../src/tools/client/client.ts'
import { freePorts, SharedNode } from '../apache/node.js'
import { Host } from './clients.js'
import { SlowProxy } from './proxy.js'

/** The broker of one scenario, the link to it, and the processes of the members. */
export class World {
  proxy = new SlowProxy()
  /** The address for members, which leads through the proxy. */
  bootstrap
  /** A client that reaches the broker directly. */
  admin
  #node
  #hosts = []
  #sharedHosts = new Map()
  #scratch = mkdtempSync(join(tmpdir(), 'odradek-profiles-'))

  /** @param target development, production or apache */
  async open(target, config) {
    const [port] = await freePorts(1)
    this.bootstrap = await this.proxy.listen(port, target !== 'apache')
    const program = target === 'apache' ? 'apache' : 'odradek'
    this.#node = await SharedNode.create(
      (own) => ({
        'advertised.listeners': `PLAINTEXT://${own},PROXIED://${this.bootstrap}`,
        'listener.security.protocol.map':
          'PLAINTEXT:PLAINTEXT,PROXIED:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT',
        ...(program === 'odradek' && { 'odradek.profile': target, ...config }),
      }),
      // Apache Kafka would bind only one of the addresses of localhost.
      `PROXIED://${target === 'apache' ? '127.0.0.1' : 'localhost'}:${port}`,
    )
    await this.#node.format(program)
    await this.#node.start(program)
    const [host, directPort] = this.#node.bootstrap.split(':')
    const options = { clientId: 'suite', software: { name: 'suite', version: '1' }, security: {} }
    this.admin = await Client.connect(createSystem(), [{ host, port: Number(directPort) }], options)
    await this.admin.topics(null)
  }

  /** Returns the process that runs this program for all members, or with `isOwn` a new one. */
  host(program, isOwn) {
    if (!isOwn && this.#sharedHosts.has(program)) return this.#sharedHosts.get(program)
    const host = new Host(program, this.#scratch)
    this.#hosts.push(host)
    if (!isOwn) this.#sharedHosts.set(program, host)
    return host
  }

  /** Stops the broker's process for a while, as a breakpoint or a busy machine does. */
  async stall(ms) {
    this.#node.signal('SIGSTOP')
    await sleep(ms)
    this.#node.signal('SIGCONT')
  }

  /** Sends a signal to the processes of all members. */
  signalMembers(name) {
    for (const host of this.#hosts) host.signal(name)
  }

  recentLog() {
    return this.#node?.recentLog() ?? ''
  }

  async close() {
    await Promise.all(this.#hosts.map((host) => host.kill()))
    await this.admin?.close()
    this.proxy.close()
    await this.#node?.kill()
    await this.#node?.remove()
    rmSync(this.#scratch, { recursive: true, force: true })
  }
}
