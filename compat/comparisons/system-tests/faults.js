import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pass } from 'node:timers/promises'
import { shuffle } from '../../../src/controller/replica-placement.ts'
import { odradek, restartAll } from '../../lib/three-nodes.js'

/** Each ends with all nodes running. The longer outages outlast a broker's session of 9 s. */
const FAULTS = {
  async 'kill -9'({ node, outageMs }) {
    await node.kill()
    await pass(outageMs)
    await node.start()
  },
  async restart({ node }) {
    await node.stop()
    await node.start()
  },
  async pause({ node, outageMs }) {
    node.pause()
    await pass(outageMs)
    node.resume()
  },
  /** Takes a replica from a partition, and gives it back as the first one, so that it is copied anew and leads. */
  async move({ nodes, node, topic }) {
    const others = nodes.all.map(({ id }) => id).filter((id) => id !== node.id)
    const file = join(nodes.dir, 'plan.json')
    for (const replicas of [others, [node.id, ...others]]) {
      writeFileSync(file, JSON.stringify({ version: 1, partitions: [{ topic, partition: 0, replicas }] }))
      await odradek(nodes, ['reassign', 'start', '--file', file])
    }
    await odradek(nodes, ['elect', '--preferred', '--all'])
  },
  'restart of all nodes': ({ nodes }) => restartAll(nodes),
}

/** Causes each fault once in a drawn order, and goes on so while `goesOn` returns true. Resolves with their names. */
export async function causeFaults(nodes, random, topics, goesOn) {
  const caused = []
  do {
    for (const name of shuffle(Object.keys(FAULTS), random)) {
      if (caused.length >= Object.keys(FAULTS).length && !goesOn()) break
      await pass(1000 + random.below(4000))
      const [node, topic] = [random.pick(nodes.all), random.pick(topics)]
      await FAULTS[name]({ nodes, node, topic, outageMs: random.pick([500, 3000, 11_000]) })
      caused.push(name)
    }
  } while (goesOn())
  return caused
}
