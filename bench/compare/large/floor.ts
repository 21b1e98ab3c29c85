// The floors of `compare large`: programs that only read the bytes, run the broker's codec, and write the file.
import { closeSync, fsyncSync, mkdtempDisposableSync, openSync, readSync, writeFileSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Codec, compress, decompressToScratch } from '../../../protocol/compression/index.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { startServer, type Target } from '../../child.ts'
import { Connection } from '../../connection.ts'
import type { Figures, Processes } from '../contender.ts'
import type { FloorOptions } from './floor-main.ts'
import { PARTITIONS, type Sink } from './topic.ts'

const PROGRAM = new URL('./floor-main.ts', import.meta.url)
const newDir = () => mkdtempDisposableSync(join(tmpdir(), 'odradek-floor-'))

/** Runs `work` on a floor server for each node. Only the first runs the codec, as only a leader does. */
export async function withFloor<T>(
  { nodes, maxBytes, stored }: Required<Omit<FloorOptions, 'dir'>> & { nodes: number },
  work: (servers: Processes, writers: readonly Sink[], bystander: Sink) => Promise<T>,
): Promise<T> {
  using dir = newDir()
  await using stack = new AsyncDisposableStack()
  const servers: Target[] = []
  while (servers.length < nodes) {
    const options: FloorOptions = { dir: dir.path, maxBytes, ...(servers.length === 0 && { stored }) }
    servers.push(stack.adopt(await startServer(PROGRAM, [JSON.stringify(options)]), (server) => server.stop()))
  }
  const open = async (): Promise<Sink> => {
    const connections = await Promise.all(servers.map(({ address }) => Connection.open(address)))
    for (const connection of connections) stack.defer(() => connection.close())
    const send = (connection: Connection, batch: Buffer) =>
      new Promise((resolve, reject) => {
        connection.listen(resolve, reject)
        connection.write(batch)
      })
    return { write: (batch) => Promise.all(connections.map((connection) => send(connection, batch))) }
  }
  const writers = await Promise.all(Array.from({ length: PARTITIONS }, open))
  return await work({ all: servers.map(({ pid }) => ({ pid: pid! })) }, writers, await open())
}

/**
 * Reads and decompresses the batches of each partition in two passes, as a cleaner must. The second pass compresses and
 * writes as many bytes as survive. No record is looked at.
 * @param keptParts the share of each batch that survives
 */
export function compactionFloor(batches: readonly Buffer[], keptParts: readonly number[]): Figures {
  using dir = newDir()
  const source = join(dir.path, 'source')
  writeFileSync(source, Buffer.concat(batches), { flush: true })
  const read = Buffer.allocUnsafeSlow(Math.max(...batches.map(({ length }) => length)))
  const pass = (visit: (records: Buffer, codec: Codec, at: number) => void) => {
    const file = openSync(source, 'r')
    for (const [at, { length }] of batches.entries()) {
      const { codec, recordBytes } = new BatchView(read, 0, readSync(file, read, { length }))
      visit(codec === Codec.NONE ? recordBytes : decompressToScratch(codec, recordBytes)!, codec as Codec, at)
    }
    closeSync(file)
  }
  const [startMs, cpuBefore] = [performance.now(), process.cpuUsage()]
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const target = openSync(join(dir.path, String(partition)), 'w')
    pass(() => {})
    pass((records, codec, at) =>
      writeSync(target, compress(codec, records.subarray(0, Math.ceil(keptParts[at]! * records.length)))),
    )
    fsyncSync(target)
    closeSync(target)
  }
  const { user, system } = process.cpuUsage(cpuBefore)
  return { s: (performance.now() - startMs) / 1000, 'CPU s': (user + system) / 1e6 }
}
