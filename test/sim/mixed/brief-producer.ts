import { API_KEY } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { isCalm } from '../progress.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'

export const BRIEF_TOPIC = 'brief'
/** A connection starts 64 requests in one turn. */
const BURSTS = [5, 100, 200, 300]
/** The longest pause between two stored requests. */
const STORED_WITHIN_MS = 5000
const LOOK_EVERY_MS = 100

/**
 * Sends many requests with acks=0 and closes the connection at once, as a script does. A leader that stays in office
 * must store them all. Returns false if the client needs new metadata.
 */
export async function sendAndClose(world: World, client: ClusterClient): Promise<boolean> {
  const leader = client.leader(BRIEF_TOPIC, 0)
  if (leader === undefined) return false
  const node = world.nodes[leader.id - 1]!
  const current = () => node.components?.broker?.replicas.partition(BRIEF_TOPIC, 0)
  const replica = current()
  if (replica === undefined) return false
  const isInOffice = () =>
    node.state === 'up' && !node.hasBrokenDir && current() === replica && replica.check(leader.epoch, true) === 0
  if (!isInOffice()) return false
  const count = client.random.pick(BURSTS)
  const end = replica.log.logEndOffset + count
  const records = buildBatch({ records: [{ timestamp: Math.floor(world.time.wallMs()), key: null, value: null }] })
  const topicData = [{ name: BRIEF_TOPIC, topicId: leader.topicId, partitionData: [{ index: 0, records }] }]
  client.close()
  for (let sent = 0; sent < count; sent++)
    await client.sendOneWay(leader.address, API_KEY.PRODUCE, { acks: 0, timeoutMs: 1000, topicData })
  await client.sleep(0)
  client.close()
  world.count('closes right after sending')
  let stored = replica.log.logEndOffset
  for (let calmMs = 0; isInOffice() && replica.log.logEndOffset < end; await client.sleep(LOOK_EVERY_MS)) {
    calmMs = isCalm(world) && replica.log.logEndOffset === stored ? calmMs + LOOK_EVERY_MS : 0
    stored = replica.log.logEndOffset
    must(
      calmMs < STORED_WITHIN_MS,
      'requests before a close are lost',
      () => `${node.host} lacks ${end - replica.log.logEndOffset} of ${count}`,
    )
  }
  return true
}
