import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { HostPort } from '../../../src/base/network.ts'
import { hostOf, type Namespaces } from '../namespaces.ts'
import { ODRADEK, SoakNode } from '../nodes.ts'
import { PASSWORD, propertiesText } from '../secured.ts'

/** A node with its own network, files and host name. No other machine can resolve that name. */
export class Machine {
  readonly id: number
  readonly dir: string
  readonly node: SoakNode
  readonly properties = new Map<string, string>()
  /** Runs a command on this machine. */
  readonly prefix: readonly string[]

  constructor(id: number, home: string, namespaces: Namespaces) {
    this.id = id
    this.dir = join(home, `machine-${id}`)
    const named = ['unshare', '--uts', 'sh', '-ec', `hostname machine-${id}; exec "$@"`, 'sh']
    this.prefix = ['ip', 'netns', 'exec', namespaces.of(id), ...named, 'env', 'KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=3']
    const file = join(this.dir, 'server.properties')
    this.node = new SoakNode(id, [], { host: hostOf(id), port: 0 }, file, this.prefix, ODRADEK)
    mkdirSync(this.local('/etc/odradek'), { recursive: true })
  }

  get isRunning(): boolean {
    return this.node.isRunning
  }

  get isBroker(): boolean {
    return this.properties.get('process.roles') !== 'controller'
  }

  /** Without a file, the machine runs a development broker on the default port. */
  addressOf(listener: string): HostPort {
    const [, host = `kafka${this.id}`, port = 9092] =
      new RegExp(`${listener}://(\\w+):(\\d+)`).exec(this.properties.get('advertised.listeners') ?? '') ?? []
    return { host, port: Number(port) }
  }

  /** Moves the manual's paths into this machine's folder. */
  local(text: string): string {
    return text.replace(/\/(etc\/odradek|var\/lib\/odradek|mnt\/disk2)/g, (path) => join(this.dir, path))
  }

  write(path: string, text: string): void {
    writeFileSync(join(this.dir, path), text)
  }

  /** Replaces server.properties by the manual's example of another node. */
  configure(lines: readonly string[]): void {
    this.properties.clear()
    this.edit(lines.map((line) => `+${line}`))
  }

  edit(diff: readonly string[]): void {
    for (const line of diff) {
      const [, sign, key = '', value = ''] = /^([+-])([^=]+)=?(.*)$/.exec(line)!
      if (sign === '-') this.properties.delete(key)
      else this.properties.set(key, this.#own(key, value))
    }
    this.write('server.properties', this.local(propertiesText(Object.fromEntries(this.properties))))
  }

  loseData(): void {
    rmSync(this.local('/var/lib/odradek'), { recursive: true })
  }

  #own(key: string, value: string): string {
    if (key === 'node.id') return String(this.id)
    if (key === 'broker.rack') return `rack${((this.id - 1) % 3) + 1}`
    if (key === 'advertised.listeners') return value.replace(/\d(?=:)/g, String(this.id))
    return value.replace('"..."', `"${PASSWORD}"`)
  }
}
