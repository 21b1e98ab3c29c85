import type { Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { type ClusterOptions, type RunningCluster, startCluster } from '../../../src/entry/library/start-cluster.ts'
import { batchOf, valuesOf, Wire } from '../../api/harness.ts'

/** Starts a cluster that is stopped at the end of the test. */
export async function cluster(t: Test, options: ClusterOptions = {}): Promise<RunningCluster> {
  const running = await startCluster(options)
  t.teardown(() => running.stop())
  return running
}

export async function ask<T>(port: number, question: (wire: Wire) => Promise<T>): Promise<T> {
  const wire = await Wire.open(port)
  try {
    return await question(wire)
  } finally {
    wire.close()
  }
}

export async function partition(port: number, name: string, index = 0) {
  const { topics } = await ask(port, (wire) => wire.send(API_KEY.METADATA, 9, { topics: [{ name }] }))
  const found = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === index)
  if (found === undefined) throw new Error(`${name}-${index} is not there`)
  return found
}

export async function produce(port: number, name: string, values: string[], acks = -1) {
  const topicData = [{ name, partitionData: [{ index: 0, records: batchOf(values) }] }]
  const { responses } = await ask(port, (wire) => wire.send(API_KEY.PRODUCE, 9, { acks, timeoutMs: 5000, topicData }))
  return responses[0]!.partitionResponses[0]!
}

export async function consume(port: number, name: string): Promise<(string | null)[]> {
  const topics = [{ topic: name, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }]
  const request = { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
  const { responses } = await ask(port, (wire) => wire.send(API_KEY.FETCH, 11, request))
  return valuesOf(responses[0]!.partitions[0]!.records!)
}
