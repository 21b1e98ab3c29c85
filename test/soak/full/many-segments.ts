import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { API_KEY } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { expect } from '../content.ts'
import type { Nodes } from '../nodes.ts'
import { until } from '../waiting.ts'
import { PATIENCE_MS, succeeded, VALUE } from './writer.ts'

const NAME = 'many'
const SEGMENT_MS = 60_000
const WAIT = { timeoutMs: PATIENCE_MS }

/** Creates a topic with one replica. Its records are more than `segment.ms` apart, so each begins a segment. */
export async function createManySegments(client: ClusterClient, count: number): Promise<void> {
  await client.createTopic(NAME, 1, 1, { 'segment.ms': String(SEGMENT_MS), 'retention.ms': '-1' })
  const { leader } = await client.partition(NAME)
  for (let left = count; left > 0; left--) {
    const records = buildBatch({
      records: [{ timestamp: Date.now() - left * (SEGMENT_MS + 1), key: null, value: VALUE }],
    })
    const body = { acks: 1, ...WAIT, topicData: [{ name: NAME, partitionData: [{ index: 0, records }] }] }
    await succeeded(`Produce to ${NAME}`, async () => {
      const { responses } = await (await client.peer(leader)).send(API_KEY.PRODUCE, body, { ...WAIT, version: 11 })
      return responses[0]!.partitionResponses[0]!
    })
  }
}

/** Deletes that topic, and waits until its files are gone. */
export async function deleteManySegments(nodes: Nodes, client: ClusterClient, count: number): Promise<void> {
  const { leader } = await client.partition(NAME)
  const dir = nodes.node(leader).property('log.dirs')
  const found = readdirSync(join(dir, `${NAME}-0`)).filter((name) => name.endsWith('.log')).length
  expect(found >= count, () => `${NAME}-0 has only ${found} segments`)
  const body = { topics: [{ name: NAME, topicId: ZERO_UUID }], ...WAIT }
  await client.any((peer) => peer.send(API_KEY.DELETE_TOPICS, body, WAIT))
  const left = async () => readdirSync(dir).filter((name) => name.startsWith(`${NAME}-0`))
  await until(PATIENCE_MS, `the files of ${NAME} were not removed`, left, ({ length }) => length === 0)
}
