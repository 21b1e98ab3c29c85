// Nodes in separate processes learn each other's schema ids only through `_schemas`, which can be deleted (ADR 44).
import type { Timer, Timers } from '../../base/time.ts'
import type { Registry } from '../../registry/registry.ts'
import type { NodeSchemasTopic } from './schemas-topic.ts'

const READ_EVERY_MS = 1000

/** Reads new ids although no request needs them, and writes this node's ids again after a deletion of `_schemas`. */
export class IdExchange {
  readonly #registry: Registry
  readonly #topic: NodeSchemasTopic
  readonly #timers: Timers
  #timer: Timer | undefined
  #topicId: string | undefined
  #expectedToGo: string | undefined
  /** The end of this node's replica before the last successful read. */
  #readEnd: number | undefined

  constructor(registry: Registry, topic: NodeSchemasTopic, timers: Timers) {
    this.#registry = registry
    this.#topic = topic
    this.#timers = timers
  }

  start(): void {
    this.#topicId = this.#topic.id
    this.#publish()
    this.#readLater()
  }

  onMetadata(): void {
    if (!this.#isRunning) return
    const former = this.#topicId
    this.#topicId = this.#topic.id
    if (former === this.#topicId) return
    this.#readEnd = undefined
    if (this.#topic.isShared && former !== undefined && former !== this.#expectedToGo) this.#publish()
  }

  expectDeletion(): void {
    this.#expectedToGo = this.#topic.id
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  get #isRunning(): boolean {
    return this.#timer !== undefined && this.#topic.isNodeRunning
  }

  /** A failure needs no retry, since the next change through this node publishes the ids too. */
  #publish(): void {
    this.#registry.publishIds().catch(() => {})
  }

  #readLater(): void {
    this.#timer = this.#timers.after(READ_EVERY_MS, async () => {
      await this.#read().catch(() => {})
      if (this.#timer !== undefined) this.#readLater()
    })
  }

  async #read(): Promise<void> {
    if (!this.#isRunning || !this.#topic.isShared || this.#topicId === undefined) return
    const end = this.#topic.replicaEnd
    if (end !== undefined && end === this.#readEnd) return
    await this.#registry.update()
    this.#readEnd = end
  }
}
