import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import tls from 'node:tls'
import { API_KEY } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { startBrokerProcess } from '../../node/broker-process.ts'
import { inProduction } from '../../node/first-start.ts'
import { Checks, type Outcome, say } from '../outcome.ts'
import { sleep } from '../waiting.ts'
import { exchange, frameOf } from './requests.ts'

const MIB = 1024 * 1024
const BATCH_BYTES = 1_000_000
const BATCHES = 100
/** What ADR 37 allows in 512 MiB: responses, TLS's copy of them, and the garbage of both. */
const ALLOWED_MIB = { responses: 2 * 32, connection: 1 / 32 }
/** What TLS keeps for a connection that has got a large response. */
export const SERVED_MIB = 1 / 8
const STALL_MS = 15_000

const fetchAt = (fetchOffset: number) =>
  frameOf(API_KEY.FETCH, 11, {
    maxWaitMs: 500,
    minBytes: 1,
    maxBytes: 50 * MIB,
    topics: [{ topic: 'large', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: MIB }] }],
    forgottenTopicsData: [],
  })

/**
 * TLS consumers fetch batches of 1 MB and stop reading, beside one that reads on.
 * @param atOnce how many fetch together. A few at a time leave room in the budget, so each gets its whole batch.
 */
export async function stalledReaders(
  count: number,
  { connectionMiB = ALLOWED_MIB.connection, atOnce = count } = {},
): Promise<Outcome> {
  say(`# ${count} stalled TLS consumers, on a node with 512 MiB`)
  const checks = new Checks()
  const dir = mkdtempSync(join(tmpdir(), 'odradek-soak-'))
  const { program, port } = await startBrokerProcess({
    args: [
      '-c',
      `odradek.memory.max.bytes=${512 * MIB}`,
      '--tls',
      '--client-dir',
      dir,
      ...inProduction(join(dir, 'data')),
      '--topic',
      'large',
    ],
  })
  const anonymousMiB = () =>
    Math.round(Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${program.child.pid}/status`, 'utf8'))![1]) / 1024)
  const secureContext = tls.createSecureContext({ ca: readFileSync(join(dir, 'ca.pem')) })
  const sockets: tls.TLSSocket[] = []
  try {
    while (sockets.length <= count) {
      sockets.push(tls.connect({ host: '127.0.0.1', port, secureContext }).on('error', () => {}))
      await once(sockets.at(-1)!, 'secureConnect')
    }
    const [healthy, ...stalled] = sockets as [tls.TLSSocket, ...tls.TLSSocket[]]
    const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(BATCH_BYTES) }] })
    const topicData = [{ name: 'large', partitionData: [{ index: 0, records }] }]
    const produce = frameOf(API_KEY.PRODUCE, 7, { acks: 1, timeoutMs: 30_000, topicData })
    for (let i = 0; i < BATCHES; i++) await exchange(healthy, produce)
    const beforeMiB = anonymousMiB()
    let [peakMiB, batches, longestMs, lastMs] = [0, 0, 0, performance.now()]
    for (const endMs = lastMs + STALL_MS; performance.now() < endMs || stalled.length > 0; await sleep(10)) {
      for (const [i, socket] of stalled.splice(0, atOnce).entries()) socket.pause().write(fetchAt(i % BATCHES))
      const hasBatch = (await exchange(healthy, fetchAt(batches % BATCHES))) > BATCH_BYTES
      peakMiB = Math.max(peakMiB, anonymousMiB())
      longestMs = Math.max(longestMs, performance.now() - lastMs)
      if (hasBatch) [batches, lastMs] = [batches + 1, performance.now()]
    }
    const allowedMiB = Math.round(ALLOWED_MIB.responses + count * connectionMiB)
    checks.check(
      `anonymous memory grew from ${beforeMiB} to ${peakMiB} MiB, by at most ${allowedMiB}`,
      peakMiB - beforeMiB <= allowedMiB,
    )
    checks.check(
      `the healthy consumer got ${batches} batches, and waited ${Math.round(longestMs)} ms at most`,
      batches > 1,
    )
  } finally {
    for (const socket of sockets) socket.destroy()
    await program.kill()
    rmSync(dir, { recursive: true })
  }
  return checks
}
