import type { Reader } from './reader.ts'

const PARTITIONS = { payments: [0], prices: [0], events: [0], orders: [0, 1, 2] }

/** Describes a broker that has loaded the dump of a release, in the format of that release's dump.txt. */
export async function loadedLines(reader: Reader, registryUrl: string): Promise<string[]> {
  const lines = ['# topic partition offset timestamp key value-bytes']
  for (const [topic, partitions] of Object.entries(PARTITIONS))
    for (const partition of partitions)
      for (const { offset, timestamp, key, value } of await reader.records(topic, partition))
        lines.push([topic, partition, offset, timestamp, key, value?.length ?? -1].join(' '))
  const offsets = await reader.offsets('billing', 'orders', PARTITIONS.orders)
  lines.push('# group billing', ...offsets.map((offset, partition) => `billing orders ${partition} ${offset}`))
  const response = await fetch(`${registryUrl}/schemas/ids/4`)
  const { schema, references } = (await response.json()) as Record<string, unknown>
  return [...lines, '# schema 4', JSON.stringify({ schema, references })]
}
