import type { ClusterEvent } from '../../src/journal/events.ts'

const COMMON = { nodeId: 1, host: '', connection: 1, clientId: 'shop', topic: 'orders', partition: 0 }

export const wrote = (atMs: number, start: number, end = start + 1): ClusterEvent<'wrote'> => ({
  ...COMMON,
  kind: 'wrote',
  atMs,
  lastMs: atMs,
  start,
  end,
})

export const received = (atMs: number, start: number, end = start + 1, lastMs = atMs): ClusterEvent<'received'> => ({
  ...COMMON,
  kind: 'received',
  groupIds: ['billing'],
  atMs,
  lastMs,
  start,
  end,
})

export const committed = (atMs: number, offset: number): ClusterEvent<'committed'> => ({
  ...COMMON,
  kind: 'committed',
  groupId: 'billing',
  memberId: 'one',
  atMs,
  offset,
})
