// The store notes each log start offset above 0, so that deleted records stay deleted when the disks are lost. The
// offset is the name of an empty object, and the highest holds.
import type { ObjectStore } from '../../base/object-store.ts'
import type { StoredPartition } from '../store/segment-store.ts'

const FOLDER = 'odradek/log-starts/'

const folderOf = ({ topicId, partition }: StoredPartition): string => `${FOLDER}${topicId}/${partition}/`

async function keysIn(store: ObjectStore, folder: string): Promise<string[]> {
  const keys: string[] = []
  for await (const { key } of store.list(folder)) keys.push(key)
  return keys
}

const offsetOf = (key: string): number => Number(/\/(\d{1,16})$/.exec(key)?.[1] ?? 0)

export const readLogStart = async (store: ObjectStore, partition: StoredPartition): Promise<number> =>
  Math.max(0, ...(await keysIn(store, folderOf(partition))).map(offsetOf))

export async function writeLogStart(store: ObjectStore, partition: StoredPartition, offset: number): Promise<void> {
  const keys = await keysIn(store, folderOf(partition))
  if (keys.every((key) => offsetOf(key) < offset)) await store.put(folderOf(partition) + offset, [])
  for (const key of keys) if (offsetOf(key) < offset) await store.delete(key)
}

export async function deleteLogStarts(store: ObjectStore, topicId: string): Promise<void> {
  for (const key of await keysIn(store, `${FOLDER}${topicId}/`)) await store.delete(key)
}
