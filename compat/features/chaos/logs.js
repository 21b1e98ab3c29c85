// Reads topics from the files of a finished chaos run, and so independently of what `odradek chaos` has recorded.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { batches } from '../../../protocol/records/batch.ts'
import { parseMarker } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'

const NODES = [1, 2, 3]
const PARTITIONS = [0, 1, 2]

/** Returns the records of a topic, without those of aborted and open transactions. */
export const readTopic = (dataDir, topic) =>
  PARTITIONS.flatMap((partition) => {
    const replicas = NODES.map((id) => committedIn(join(dataDir, `node-${id}`, `${topic}-${partition}`)))
    // A run ends with all replicas in sync, so a follower can only lack the last records.
    const [longest] = replicas.sort((one, other) => other.length - one.length)
    return longest.map(({ offset, key, value }) => ({ partition, offset, key: `${key}`, value: `${value}` }))
  })

function committedIn(folder) {
  const segments = readdirSync(folder).filter((name) => name.endsWith('.log'))
  const committed = []
  const open = new Map()
  for (const batch of batches(Buffer.concat(segments.sort().map((name) => readFileSync(join(folder, name)))))) {
    const records = [...readRecords(batch)]
    const earlier = open.get(batch.producerId) ?? []
    if (!batch.isTransactional) committed.push(...records)
    else open.set(batch.producerId, batch.isControl ? [] : [...earlier, ...records])
    if (batch.isControl && parseMarker(records[0]).isCommit) committed.push(...earlier)
  }
  return committed
}
