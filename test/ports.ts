import { randomInt } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { createServer } from 'node:net'

const MOST_DRAWS = 1000
const held = new Map<number, Socket>()

/**
 * Reserves a free port until it is released or this process ends; false if it is in use or reserved. A node does not hold
 * its port before its start or while it restarts, so the UDP port of the same number tells other tests that it is taken.
 */
export async function reservePort(port: number): Promise<boolean> {
  return (await holdUdpPort(port)) && isFree(port)
}

/** @public compat uses it too. */
export function releasePorts(ports: readonly number[]): void {
  for (const port of ports) {
    held.get(port)?.close()
    held.delete(port)
  }
}

function holdUdpPort(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4')
    socket.once('error', () => socket.close(() => resolve(false)))
    socket.bind(port, '127.0.0.1', () => {
      held.set(port, socket.unref())
      resolve(true)
    })
  })
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

/** Reserves `count` consecutive ports, below those that the operating system hands out, and returns the first. */
export async function freePortRow(count: number): Promise<number> {
  for (let draw = 0; draw < MOST_DRAWS; draw++) {
    const first = randomInt(12_000, 18_000)
    const row = Array.from({ length: count }, (_, at) => first + at)
    const reserved = await Promise.all(row.map(reservePort))
    if (reserved.every(Boolean)) return first
    releasePorts(row.filter((_, at) => reserved[at]))
  }
  throw new Error(`found no ${count} consecutive free ports`)
}
