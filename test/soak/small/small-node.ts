import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Peer } from '../../../src/net/peer.ts'
import { Program, startBrokerProcess } from '../../node/broker-process.ts'
import { formatOnce } from '../../node/first-start.ts'
import { expect } from '../content.ts'
import { Checks, type Outcome, say } from '../outcome.ts'
import type { Container } from './container.ts'

const TIMEOUT_MS = 180_000

type Batch = Parameters<typeof buildBatch>[0]

/** One process in a container, and a connection to it. */
export class SmallNode {
  readonly dir = mkdtempSync(join(tmpdir(), 'odradek-soak-'))
  readonly container: Container
  args: readonly string[] = ['--profile', 'production']
  env: Record<string, string> = {}
  program!: Program
  peer!: Peer
  bootstrap = ''

  constructor(container: Container) {
    this.container = container
  }

  async start(prefix = this.container.prefix): Promise<void> {
    const dataDir = join(this.dir, 'data')
    if (this.args.includes('production')) formatOnce(dataDir)
    const args = ['--data-dir', dataDir, ...this.args]
    const { program, port } = await startBrokerProcess({ args, env: this.env, prefix })
    this.program = program
    this.bootstrap = `127.0.0.1:${port}`
    const options = {
      system: createSystem(),
      address: { host: '127.0.0.1', port },
      clientId: 'soak',
      requestTimeoutMs: TIMEOUT_MS,
    }
    this.peer = await Peer.connect(options)
  }

  async killAndStart(): Promise<void> {
    await this.program.kill()
    await this.start()
  }

  async tryToCreate(name: string, numPartitions: number, configs: Record<string, string> = {}) {
    const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }))
    const topics = [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: entries }]
    return (await this.peer.send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: TIMEOUT_MS })).topics[0]!
  }

  async create(name: string, partitions: number, configs?: Record<string, string>): Promise<void> {
    const { errorCode, errorMessage } = await this.tryToCreate(name, partitions, configs)
    expect(errorCode === ErrorCode.NONE, () => `topic ${name}: ${errorMessage}`)
  }

  /** Writes the batch to each of the partitions, and returns the first error code. */
  async tryToProduce(name: string, partitions: readonly number[], batch: Batch): Promise<number> {
    const records = buildBatch(batch)
    const topicData = [{ name, partitionData: partitions.map((index) => ({ index, records })) }]
    const request = { acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const { responses } = await this.peer.send(API_KEY.PRODUCE, request, { version: 11 })
    return responses[0]!.partitionResponses.find(({ errorCode }) => errorCode)?.errorCode ?? ErrorCode.NONE
  }

  async produce(name: string, partitions: readonly number[], batch: Batch): Promise<void> {
    const errorCode = await this.tryToProduce(name, partitions, batch)
    expect(errorCode === ErrorCode.NONE, () => `a write to ${name}: ${errorName(errorCode)}`)
  }

  /** Reads every partition of each topic at the same time, with a kcat for each topic. */
  async checkReader(checks: Checks, least: number): Promise<void> {
    const { topics } = await this.peer.send(API_KEY.METADATA, { topics: null })
    const flags = ['-C', '-eq', '-f', '.', '-b', this.bootstrap]
    const names = topics.map(({ name }) => name!).filter((name) => !/^_/.test(name))
    const readers = names.map((name) => new Program({ command: ['kcat', ...flags, '-t', name] }))
    await Promise.race([Promise.all(readers.map(({ exited }) => exited)), this.program.exited])
    await Promise.all(readers.map((reader) => reader.kill()))
    const read = readers.reduce((sum, { stdout }) => sum + stdout.length, 0)
    checks.check(`kcat reads ${read} records, of at least ${least}`, read >= least)
  }

  /** Returns the sum of the end offsets. */
  async recordsIn(name: string, indexes: readonly number[]): Promise<number> {
    const partitions = indexes.map((partitionIndex) => ({ partitionIndex, timestamp: -1n }))
    const { topics } = await this.peer.send(API_KEY.LIST_OFFSETS, { replicaId: -1, topics: [{ name, partitions }] })
    return topics[0]!.partitions.reduce((sum, { offset }) => sum + Number(offset), 0)
  }
}

export async function withSmallNode(
  title: string,
  container: Container,
  soak: (node: SmallNode, checks: Checks) => Promise<void>,
): Promise<Outcome> {
  say(`# ${title}, in ${container.mib} MiB`)
  const [node, checks] = [new SmallNode(container), new Checks()]
  try {
    await soak(node, checks)
  } catch (error) {
    const exit = JSON.stringify(await node.program?.kill())
    checks.check(
      title,
      false,
      () => `${(error as Error).stack}\nthe node's end: ${exit}\n${node.program?.stderr.slice(-2000)}`,
    )
    container.check(checks, 'until then')
  }
  await node.program?.kill()
  await container.remove()
  rmSync(node.dir, { recursive: true })
  return checks
}

export const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index)
