import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import type { Test } from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import { type BatchHeader, buildBatch } from '../../../protocol/records/build.ts'
import type { TestControls } from '../../../src/tools/controls/controls.ts'
import type { DumpContent } from '../../../src/tools/dump/manifest.ts'
import { DumpWriter } from '../../../src/tools/dump/writer.ts'

/**
 * Returns a batch with a record at each of the given offsets. The record at offset 7, for example, has the key `k7` and
 * the value `v7`.
 */
export function batchAt(
  offsets: readonly number[],
  header: BatchHeader & { timestamp?: number; padding?: number } = {},
) {
  const { timestamp = Date.now(), padding = 0 } = header
  const records = offsets.map((offset, index) => ({
    offsetDelta: offset - offsets[0]!,
    timestamp: timestamp + index,
    key: Buffer.from(`k${offset}`),
    value: Buffer.from(`v${offset}`.padEnd(padding)),
  }))
  return BatchView.at(buildBatch({ baseOffset: offsets[0]!, ...header, records }))
}

export interface MadeTopic {
  readonly name: string
  readonly configs?: Readonly<Record<string, string>>
  /**
   * One entry per partition. An entry is either the partition's batches or, for an empty partition, its start offset.
   */
  readonly partitions: readonly (readonly BatchView[] | number)[]
}

/** Writes the given batches into a directory in the format of `odradek dump`, and returns that directory. */
export function makeDump(dir: string, made: readonly MadeTopic[], more: Partial<DumpContent> = {}): string {
  const writer = new DumpWriter(dir)
  const topics = made.map(({ name, configs = {}, partitions }) => ({
    name,
    configs,
    partitions: partitions.map((batches, partition) => {
      if (typeof batches === 'number') return { startOffset: batches, endOffset: batches, segments: [] }
      const files = writer.partition(name, partition)
      files.append(batches)
      return { startOffset: batches[0]!.baseOffset, endOffset: batches.at(-1)!.nextOffset, segments: files.segments }
    }),
  }))
  writer.finish({ createdAt: new Date().toISOString(), topics, groups: [], schemas: [], ...more })
  return dir
}

export const groupAt = (groupId: string, topic: string, offset: number, partition = 0) => ({
  groupId,
  type: 'classic',
  offsets: [{ topic, partition, offset, metadata: 'note' }],
})

export const schemaAt = (id: number, subject: string, schema = '"string"') =>
  ({ subject, version: 3, id, deleted: false, schemaType: 'AVRO', schema, references: [] }) as const

/** Returns a function that gives paths in the temporary directory of a test. */
export function pathsOf(t: Test): (...names: string[]) => string {
  const dir = t.testdir()
  return (...names) => join(dir, ...names)
}

export const offsetsIn = async (broker: TestControls, topic: string): Promise<number[]> =>
  (await broker.messages(topic)).map(({ offset }) => offset).sort((one, other) => one - other)

/** Calls `use` with a connected kafkajs admin client. */
export async function withAdmin<T>(
  servers: string,
  use: (admin: ReturnType<Kafka['admin']>) => Promise<T>,
): Promise<T> {
  const admin = new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  return use(admin).finally(() => admin.disconnect())
}

/** Returns the log start offset and the end offset of each partition, such as `7..10`. */
export const rangesOf = (servers: string, topic: string): Promise<string[]> =>
  withAdmin(servers, async (admin) =>
    (await admin.fetchTopicOffsets(topic))
      .sort((one, other) => one.partition - other.partition)
      .map(({ low, high }) => `${low}..${high}`),
  )

/**
 * Returns the committed offsets of a group. Each has the form `topic-partition@offset`, followed by a space and the
 * commit metadata if there is any.
 */
export const positionsOf = (servers: string, groupId: string): Promise<string[]> =>
  withAdmin(servers, async (admin) =>
    (await admin.fetchOffsets({ groupId })).flatMap(({ topic, partitions }) =>
      partitions.map(({ partition, offset, metadata }) => `${topic}-${partition}@${offset} ${metadata ?? ''}`.trim()),
    ),
  )
