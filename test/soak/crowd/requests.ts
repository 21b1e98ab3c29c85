import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { API_KEY, type ApiKey, type ApiOf, apiByKey } from '../../../protocol/api/index.ts'
import { encodeRequest } from '../../../protocol/frame.ts'
import type { HostPort } from '../../../src/base/network.ts'

export const CLIENTS = 1000
export const TOPICS = Array.from({ length: 500 }, (_, i) => `topic-${i}`)
export const PARTITIONS = [0, 1, 2]

export const frameOf = <Key extends ApiKey>(key: Key, version: number, body: ApiOf<Key>['request']['Input']): Buffer =>
  Buffer.concat(encodeRequest(apiByKey(key), version, 1, 'crowd', body))

export const GREETING = frameOf(API_KEY.API_VERSIONS, 0, {})

/** Requests about all topics. */
export const WIDE_REQUESTS = {
  Metadata: frameOf(API_KEY.METADATA, 9, { topics: null }),
  Offsets: frameOf(API_KEY.LIST_OFFSETS, 4, {
    replicaId: -1,
    topics: TOPICS.map((name) => ({
      name,
      partitions: PARTITIONS.map((partitionIndex) => ({ partitionIndex, timestamp: -1n })),
    })),
  }),
  LogDirs: frameOf(API_KEY.DESCRIBE_LOG_DIRS, 2, { topics: null }),
}

/** Sends a request, and resolves with the size of the response, which it does not keep. */
export function exchange(socket: Socket, request: Buffer): Promise<number> {
  return new Promise((resolve, reject) => {
    let [start, received] = [Buffer.alloc(0), 0]
    const onClose = () => reject(new Error('the broker closed the connection'))
    const onData = (chunk: Buffer) => {
      if (start.length < 4) start = Buffer.concat([start, chunk.subarray(0, 4)])
      received += chunk.length
      if (received < 4 || received < 4 + start.readInt32BE(0)) return
      socket.off('data', onData).off('close', onClose)
      resolve(received)
    }
    if (socket.destroyed) onClose()
    else socket.on('data', onData).on('close', onClose).write(request)
  })
}

/** Opens one connection after the other, since the listen backlog is short. */
export async function connectCrowd(address: HostPort): Promise<Socket[]> {
  const sockets: Socket[] = []
  while (sockets.length < CLIENTS) {
    const socket = connect(address)
    await once(socket, 'connect')
    await exchange(
      socket.on('error', () => {}),
      GREETING,
    )
    sockets.push(socket)
  }
  return sockets
}
