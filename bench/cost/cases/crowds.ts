import type { Socket } from 'node:net'
import { connectCrowd, exchange, PARTITIONS, TOPICS, WIDE_REQUESTS } from '../../../test/soak/crowd/requests.ts'
import { cpuSeconds } from '../../child.ts'
import { hostAndPort } from '../../connection.ts'
import type { CostCase } from '../case.ts'

/** 1,000 connected clients send the same request about 500 topics at once. */
function crowd(request: Buffer): CostCase {
  let sockets: Socket[] = []
  return {
    flags: TOPICS.flatMap((name) => ['--topic', `${name}:${PARTITIONS.length}`]),
    async prepare({ address }) {
      sockets = await connectCrowd(hostAndPort(address))
    },
    async load({ pid }) {
      const before = cpuSeconds(pid) ?? Number.NaN
      const sizes = await Promise.all(sockets.map((socket) => exchange(socket, request)))
      const seconds = (cpuSeconds(pid) ?? Number.NaN) - before
      for (const socket of sockets) socket.destroy()
      return `${sizes.length} responses of ${Math.min(...sizes)} bytes, for ${seconds.toFixed(2)} s of CPU`
    },
  }
}

export const cases: Record<string, CostCase> = Object.fromEntries(
  Object.entries(WIDE_REQUESTS).map(([name, request]) => [`crowd${name}`, crowd(request)]),
)
