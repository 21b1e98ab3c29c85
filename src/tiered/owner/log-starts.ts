// The store notes each log start offset above 0, so that deleted records stay deleted when the disks are lost. The
// offset is the name of an empty object, and the highest holds. A slow copy of the store may miss all of them, so the
// object `latest` has the offset too.
import type { ObjectStore } from '../../base/object-store.ts'
import { unlessLost } from '../failures.ts'
import type { StoredPartition } from '../store/segment-store.ts'

const FOLDER = 'odradek/log-starts/'
const LATEST = 'latest'

const folderOf = ({ topicId, partition }: StoredPartition): string => `${FOLDER}${topicId}/${partition}/`

async function keysIn(store: ObjectStore, folder: string): Promise<string[]> {
  const keys: string[] = []
  for await (const { key } of store.list(folder)) keys.push(key)
  return keys
}

const offsetOf = (key: string): number => Number(/\/(\d{1,16})$/.exec(key)?.[1] ?? 0)

export async function readLogStart(store: ObjectStore, partition: StoredPartition): Promise<number> {
  const latest = folderOf(partition) + LATEST
  const keys = await keysIn(store, folderOf(partition))
  const stated = keys.includes(latest) ? await unlessLost(store.get(latest, 100)) : undefined
  // The offset is stated twice, since damage must not delete records.
  return Math.max(Number(/^(\d{1,16}) \1$/.exec(String(stated))?.[1] ?? 0), ...keys.map(offsetOf))
}

export async function writeLogStart(store: ObjectStore, partition: StoredPartition, offset: number): Promise<void> {
  const latest = folderOf(partition) + LATEST
  const keys = (await keysIn(store, folderOf(partition))).filter((key) => key !== latest)
  if (keys.every((key) => offsetOf(key) < offset)) {
    await store.put(latest, [Buffer.from(`${offset} ${offset}`)])
    await store.put(folderOf(partition) + offset, [])
  }
  for (const key of keys) if (offsetOf(key) < offset) await store.delete(key)
}

export async function deleteLogStarts(store: ObjectStore, topicId: string): Promise<void> {
  for (const key of await keysIn(store, `${FOLDER}${topicId}/`)) await store.delete(key)
}
