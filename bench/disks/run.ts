// Runs one case of `bench disks` on the volumes of volumes.sh, and prints its figures as JSON.
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { programsOf } from '../../test/soak/apache-kafka.ts'
import { ClusterClient } from '../../test/soak/cluster-client.ts'
import { COMBINED, Nodes, ODRADEK } from '../../test/soak/nodes.ts'
import { buildAt, JVM_FLAGS } from '../both-brokers.ts'
import { CASES } from './cases.ts'

export interface Run {
  readonly name: string
  readonly seconds: number
  readonly isApache?: boolean
  readonly isUnpaced?: boolean
  /** The bin/odradek.js of another build. */
  readonly binary?: string
}

/** Like the volumes' speed, this is about a sixth of what is usual in a cloud. */
const SEGMENT_BYTES = 160_000_000

const { name, seconds, isApache, isUnpaced, binary }: Run = JSON.parse(process.argv[2]!)
const { volume, nodes: count = 3, measure } = CASES[name]!
let volumes = 0
const nodes = await Nodes.start({
  random: new SeededRandom(1),
  roles: COMBINED.slice(0, count),
  config: {
    ...(volume && { 'log.segment.bytes': `${SEGMENT_BYTES}` }),
    ...(isUnpaced && { 'odradek.disk.pacing.enable': 'false' }),
    'min.insync.replicas': '2',
  },
  configOf: volume && (() => ({ 'log.dirs': `${process.env.SLOW_VOLUMES}/${++volumes}/data` })),
  program: isApache ? programsOf([1, 2, 3], JVM_FLAGS) : () => (binary === undefined ? ODRADEK : buildAt(binary)),
})
const client = new ClusterClient(nodes)
try {
  process.stdout.write(`${JSON.stringify(await measure({ nodes, client, seconds }))}\n`)
} catch (error) {
  for (const { id, log } of nodes.all) process.stderr.write(`node ${id}:\n${log.slice(-2000)}\n`)
  throw error
} finally {
  await client.close()
  await Promise.all(nodes.all.filter(({ isRunning }) => isRunning).map((node) => node.kill()))
  nodes.remove()
}
