import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'

export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

/** Returns the first of `count` consecutive free ports, below those that the operating system hands out. */
export async function freePortRow(count: number): Promise<number> {
  for (;;) {
    const first = randomInt(12_000, 18_000)
    if ((await Promise.all(Array.from({ length: count }, (_, at) => isFree(first + at)))).every(Boolean)) return first
  }
}
