import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { createServer } from 'node:net'

/**
 * Reserves a free port until this process ends; false if it is in use or reserved. A node does not hold its port before
 * its start or while it restarts, so the UDP port of the same number tells other tests that it is taken.
 */
export async function reservePort(port: number): Promise<boolean> {
  return (await holdUdpPort(port)) && isFree(port)
}

function holdUdpPort(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4')
    socket.once('error', () => socket.close(() => resolve(false)))
    socket.bind(port, '127.0.0.1', () => {
      socket.unref()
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
  for (;;) {
    const first = randomInt(12_000, 18_000)
    if ((await Promise.all(Array.from({ length: count }, (_, at) => reservePort(first + at)))).every(Boolean))
      return first
  }
}
