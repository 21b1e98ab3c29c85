import { cpuSeconds } from '../../../bench/child.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { PeerError } from '../../../src/net/peer.ts'
import { ClusterClient } from '../cluster-client.ts'
import type { Nodes, SoakNode } from '../nodes.ts'
import { sleep } from '../waiting.ts'
import { PATIENCE_MS } from './writer.ts'

const INTERVAL_MS = 20

interface Silence {
  readonly ms: number
  /** The most CPU time that the event loop has used within one silence. Other programs hardly change this figure. */
  readonly cpuMs: number
}

/** Keeps sending a trivial request to each node that is ready, and notes the longest wait for a response. */
export class Silences {
  readonly #nodes: Nodes
  readonly #client: ClusterClient
  readonly #ofStep = new Map<number, Silence>()
  readonly #ofRun = new Map<number, Silence>()
  #isStopped = false

  constructor(nodes: Nodes) {
    this.#nodes = nodes
    this.#client = new ClusterClient(nodes)
    for (const node of nodes.all) void this.#watch(node)
  }

  /** Describes the longest silences since the last call. */
  async endStep(): Promise<string> {
    await Promise.all(this.#nodes.all.map((node) => this.#ask(node)))
    const text = describe(this.#ofStep)
    this.#ofStep.clear()
    return text
  }

  /** Describes the longest silences of the whole run. */
  stop(): string {
    this.#isStopped = true
    return describe(this.#ofRun)
  }

  async #watch(node: SoakNode): Promise<void> {
    for (; !this.#isStopped; await sleep(INTERVAL_MS)) if (node.isReady) await this.#ask(node)
  }

  async #ask({ id, pid }: SoakNode): Promise<void> {
    const usedMs = () => 1000 * (cpuSeconds(pid, { mainThread: true }) ?? 0)
    const [sentMs, usedBeforeMs] = [performance.now(), usedMs()]
    try {
      await (await this.#client.peer(id)).send(API_KEY.METADATA, { topics: [] }, { timeoutMs: PATIENCE_MS })
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      if (error.code !== 'ETIMEDOUT') return
    }
    const [ms, cpuMs] = [performance.now() - sentMs, usedMs() - usedBeforeMs]
    for (const longest of [this.#ofStep, this.#ofRun]) {
      const before = longest.get(id) ?? { ms: 0, cpuMs: 0 }
      longest.set(id, { ms: Math.max(before.ms, ms), cpuMs: Math.max(before.cpuMs, cpuMs) })
    }
  }
}

const describe = (longest: ReadonlyMap<number, Silence>): string =>
  [...longest]
    .map(([id, { ms, cpuMs }]) => `node ${id}: ${Math.round(ms)} ms (CPU ${Math.round(cpuMs)} ms)`)
    .sort()
    .join(', ')
