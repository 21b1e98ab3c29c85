import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ClusterClient, type PartitionState } from '../../test/soak/cluster-client.ts'
import { expect } from '../../test/soak/content.ts'
import type { SoakNode } from '../../test/soak/nodes.ts'
import { sleep, until } from '../../test/soak/waiting.ts'
import { Connection } from '../connection.ts'
import { percentile, round } from '../numbers.ts'
import type { Stage } from './stage.ts'

const SMALL = { topic: 'small', partitions: 3 }
const PAUSE_MS = { ping: 20, write: 50, metadata: 250 }
const LONG_WAIT_MS = 100

/** Runs `work`, and adds to its figures what other clients and the quorum have seen meanwhile. */
export async function beside<T extends object>(stage: Stage, work: () => Promise<T>): Promise<T> {
  const { nodes, client } = stage
  const epoch = async () =>
    (
      await until(
        120_000,
        'the quorum had no leader',
        () => client.controller(),
        ({ leader }) => leader >= 0,
      )
    ).epoch
  await client.createTopic(SMALL.topic, SMALL.partitions, 3)
  const firstEpoch = await epoch()
  const bystanders = new Bystanders(stage, await client.partitions(null))
  const startMs = performance.now()
  const [figures, writes, , ...ofNodes] = await Promise.all([
    work().finally(() => bystanders.stop()),
    bystanders.write(),
    bystanders.watchIsrs(),
    ...nodes.all.map((node) => bystanders.ping(node)),
  ])
  const pings = ofNodes.flat()
  const waitedMs = pings.filter((ms) => ms > LONG_WAIT_MS).reduce((sum, ms) => sum + ms, 0)
  return {
    ...figures,
    longWaitsPercent: round((100 * waitedMs) / nodes.all.length / (performance.now() - startMs), 1),
    longestSilenceMs: round(percentile(pings, 100), 0),
    smallWriteP50Ms: round(percentile(writes, 50), 1),
    smallWriteP99Ms: round(percentile(writes, 99), 0),
    newEpochs: (await epoch()) - firstEpoch,
    shrunkIsrs: bystanders.shrunkIsrs,
    stepBacks: nodes.all.filter(({ log }) => log.includes('has stepped back')).length,
  }
}

class Bystanders {
  /** How often a running node has left an ISR. */
  shrunkIsrs = 0
  readonly #stage: Stage
  #partitions: readonly PartitionState[]
  #isStopped = false

  constructor(stage: Stage, partitions: readonly PartitionState[]) {
    this.#stage = stage
    this.#partitions = partitions
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Repeats `step`, and returns its times. */
  async #timed(pauseMs: number, step: (count: number) => Promise<unknown>): Promise<number[]> {
    const times: number[] = []
    while (!this.#isStopped) {
      const startMs = performance.now()
      await step(times.length)
      times.push(performance.now() - startMs)
      await sleep(pauseMs)
    }
    return times
  }

  #stateOf(topic: string, index: number): PartitionState | undefined {
    return this.#partitions.find((one) => one.topic === topic && one.index === index)
  }

  async ping({ address: { host, port } }: SoakNode): Promise<number[]> {
    const connection = await Connection.open(`${host}:${port}`)
    // A node that was killed fails each call at once.
    const ask = () => connection.call(API_KEY.API_VERSIONS, 0, {}).catch(() => {})
    return this.#timed(PAUSE_MS.ping, ask).finally(() => connection.close())
  }

  /** Writes single records with acks=all, and reads them back. The time of a write includes its retries. */
  async write(): Promise<number[]> {
    const { topic, partitions } = SMALL
    const client = new ClusterClient(this.#stage.nodes)
    const unread = new Set<string>()
    const times = await this.#timed(PAUSE_MS.write, async (count) => {
      for (const index = count % partitions; !this.#isStopped; await sleep(PAUSE_MS.write)) {
        const sent = client.produce(this.#stateOf(topic, index)!.leader, topic, index, [`${count}`], {
          timeoutMs: 30_000,
        })
        if ((await sent.catch(() => undefined))?.errorCode === ErrorCode.NONE) return void unread.add(`${count}`)
      }
    })
    for (let index = 0; index < partitions; index++)
      for (const { value } of await client.readAll(topic, index)) unread.delete(value)
    await client.close()
    expect(unread.size === 0, () => `acknowledged small records are missing: ${[...unread]}`)
    return times
  }

  async watchIsrs(): Promise<void> {
    const { client, nodes } = this.#stage
    await this.#timed(PAUSE_MS.metadata, async () => {
      const partitions = await client.partitions(null).catch(() => this.#partitions)
      for (const { topic, index, isr } of partitions)
        if (this.#stateOf(topic, index)?.isr.some((id) => !isr.includes(id) && nodes.node(id).isRunning))
          this.shrunkIsrs++
      this.#partitions = partitions
    })
  }
}
