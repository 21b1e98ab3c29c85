import { execFileSync } from 'node:child_process'
import { runAgainUnder } from './child-soak.ts'
import { COMBINED } from './nodes.ts'
import { type Outcome, type SoakRun, say } from './outcome.ts'

/**
 * The names of the test's network namespaces all start with the same prefix. This environment variable passes the
 * prefix to the child process that runs the clients.
 */
const PREFIX_VARIABLE = 'ODRADEK_SOAK_NAMESPACE'

export const hostOf = (id: number): string => `10.91.7.${id}`

/**
 * Manages the test's Linux network namespaces. There is one for each node and one for the clients, and a bridge
 * connects them.
 */
export class Namespaces {
  readonly hub: string
  readonly #names: string[]
  readonly #prefix: string

  constructor(prefix: string, nodes: number) {
    this.#prefix = prefix
    this.hub = `${prefix}-hub`
    this.#names = Array.from({ length: nodes }, (_, i) => this.of(i + 1))
  }

  of(id: number): string {
    return `${this.#prefix}-${id}`
  }

  create(): void {
    for (const name of [this.hub, ...this.#names]) {
      ip('netns', 'add', name)
      ip('-n', name, 'link', 'set', 'lo', 'up')
    }
    ip('-n', this.hub, 'link', 'add', 'bridge', 'type', 'bridge')
    ip('-n', this.hub, 'addr', 'add', `${hostOf(254)}/24`, 'dev', 'bridge')
    ip('-n', this.hub, 'link', 'set', 'bridge', 'up')
    for (const [i, name] of this.#names.entries()) {
      const port = `node${i + 1}`
      ip('-n', this.hub, 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name)
      ip('-n', this.hub, 'link', 'set', port, 'master', 'bridge', 'up')
      ip('-n', name, 'addr', 'add', `${hostOf(i + 1)}/24`, 'dev', 'eth0')
      ip('-n', name, 'link', 'set', 'eth0', 'up')
    }
  }

  /** Silently drops all packets between the node `id` and the other nodes. Clients can still reach the node `id`. */
  cut(id: number): void {
    this.#routes('add', id)
  }

  heal(id: number): void {
    this.#routes('del', id)
  }

  /** Runs a command in the namespace of a node, and returns its output. */
  run(id: number, ...command: string[]): string {
    return execFileSync('ip', ['netns', 'exec', this.of(id), ...command], { encoding: 'utf8' })
  }

  remove(): void {
    for (const name of [...this.#names, this.hub]) {
      try {
        ip('netns', 'del', name)
      } catch {
        // A failure to delete the namespace is ignored, because the namespace may not exist if `create` has failed.
      }
    }
  }

  #routes(verb: 'add' | 'del', id: number): void {
    for (const [i, name] of this.#names.entries()) {
      if (i + 1 === id) continue
      ip('-n', name, 'route', verb, 'blackhole', `${hostOf(id)}/32`)
      ip('-n', this.of(id), 'route', verb, 'blackhole', `${hostOf(i + 1)}/32`)
    }
  }
}

function ip(...args: string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] })
}

/** Runs a soak in a child process, which has the clients' network namespace, and mounts of its own. */
export async function inNamespaces(
  run: SoakRun,
  soak: (namespaces: Namespaces) => Promise<Outcome>,
  nodes: number = COMBINED.length,
): Promise<Outcome> {
  const prefix = process.env[PREFIX_VARIABLE]
  if (prefix !== undefined) return soak(new Namespaces(prefix, nodes))
  const namespaces = new Namespaces(`odradek${process.pid}`, nodes)
  process.on('exit', () => namespaces.remove())
  try {
    namespaces.create()
  } catch (error) {
    say(`skipped: cannot create network namespaces: ${(error as Error).message.trim()}`)
    return { passed: 0, failed: 0 }
  }
  return runAgainUnder(
    ['ip', 'netns', 'exec', namespaces.hub],
    { [PREFIX_VARIABLE]: `odradek${process.pid}` },
    run.seed,
  )
}
