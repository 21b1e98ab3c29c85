import { once } from 'node:events'
import { connect } from 'node:net'
import { API_KEY, apiByKey } from '../../../protocol/api/index.ts'
import { encodeRequest } from '../../../protocol/frame.ts'
import { verify } from '../cluster.ts'
import { ClusterClient } from '../cluster-client.ts'
import { expect } from '../content.ts'
import { Ledger } from '../ledger.ts'
import { Nodes } from '../nodes.ts'
import { type Outcome, type SoakRun, say, withNodes } from '../outcome.ts'
import { until } from '../waiting.ts'
import { ADMIN_KEY, metricOf, mixedBatch, THREAD_BATCHES, WITH_THREADS } from './common.ts'

const PARTITIONS = 3
const WITHIN_MS = 60_000
const LEAST_THREAD_BATCHES = 150
const MOST_ROUNDS = 200

/** Producers with acks=0 close their sockets right after their last write. Every record must be stored in order, also at a stop. */
export function closeAfterSending(run: SoakRun): Promise<Outcome> {
  const { random } = run
  const start = () =>
    Nodes.start({ random, roles: [['broker', 'controller']], config: WITH_THREADS, portKeys: [ADMIN_KEY] })
  return withNodes(run, 'acks=0 and a close, with codec threads', start, async (nodes, checks) => {
    const [node, client, ledger] = [nodes.node(1), new ClusterClient(nodes), new Ledger('gzip', PARTITIONS, true)]
    await client.createTopic(ledger.topic, PARTITIONS, 1, { 'compression.type': 'gzip' })
    const sendAndClose = async (index: number, awaitsRecords = true) => {
      const batches = Array.from({ length: 1 + random.below(30) }, () => mixedBatch(ledger, index, random))
      const frames = batches.flatMap(({ first, count, records }, id) => {
        ledger.acknowledge(index, first, count, first)
        const topicData = [{ name: ledger.topic, partitionData: [{ index, records }] }]
        return encodeRequest(apiByKey(API_KEY.PRODUCE), 11, id, 'soak', { acks: 0, timeoutMs: 1000, topicData })
      })
      const socket = connect(node.address)
      // The node closes its side when it has read everything.
      socket.resume().end(Buffer.concat(frames), () => awaitsRecords && socket.destroy())
      await once(socket, 'close')
      if (!awaitsRecords) return
      const { first, count } = batches.at(-1)!
      const ask = async () => (await client.fetch(1, ledger.topic, index, first + count)).highWatermark
      await until(WITHIN_MS, `not all ${first + count} records were stored`, ask, (end) => end >= first + count)
    }
    let rounds = 0
    while ((await metricOf(node.property(ADMIN_KEY), THREAD_BATCHES)) < LEAST_THREAD_BATCHES) {
      expect(++rounds <= MOST_ROUNDS, () => 'the node has hardly used a thread')
      await Promise.all(Array.from({ length: PARTITIONS }, (_, index) => sendAndClose(index)))
    }
    await Promise.all(Array.from({ length: PARTITIONS }, (_, index) => sendAndClose(index, false)))
    await checks.run('the node stops cleanly right after the last close', () => node.stop())
    await node.start()
    say(`${ledger.sent} records on ${rounds * PARTITIONS} connections`)
    await verify(client, ledger, checks)
    await client.close()
    await checks.run('the node stops cleanly', () => node.stop())
  })
}
