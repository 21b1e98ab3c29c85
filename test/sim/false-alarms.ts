import { Violation } from './violation.ts'
import type { NodeEvent, World } from './world.ts'

/** The reports that a node cannot avoid, although no record of a partition is damaged. Other checkers prove that nothing is lost. */
const LEGAL: Readonly<Record<string, (report: NodeEvent, withoutClean: ReadonlySet<string>) => boolean>> = {
  'a voter reports the metadata directory that a fault has emptied': ({ node, fields }) =>
    node.lostDirectoryId !== undefined && fields.reason === 'it is empty, although the node has partitions',
  'uncommitted records set aside after an election without a clean replica': ({ node, fields }, withoutClean) =>
    fields.reason === 'diverged' && withoutClean.has(replicaKey(node.id, fields.topic, fields.partition)),
}

/** Fails a run that damages no record if a node reports damage or loss. Counts the legal reports by kind. */
export function forbidAlarms(world: World, isUndamaged = (): boolean => true): void {
  const withoutClean = watchCleanReplicas(world)
  world.eventReaders.push((report) => {
    const { node, event, message, fields } = report
    if ((event !== 'damage' && event !== 'loss-set-aside') || !isUndamaged()) return
    const kind = Object.keys(LEGAL).find((name) => LEGAL[name]!(report, withoutClean))
    if (kind !== undefined) world.count(`legal: ${kind}`)
    else world.fail(new Violation('false alarm', `${node.host}: ${message} ${JSON.stringify(fields)}`))
  })
}

const replicaKey = (id: number, topic: unknown, partition: unknown): string => `${id} ${topic}-${partition}`

/** Keeps a set of the replicas that have not been in sync since their partition was without a clean replica. */
function watchCleanReplicas(world: World): ReadonlySet<string> {
  const withoutClean = new Set<string>()
  let seen: unknown
  const check = () => {
    const topics = world.newestImage?.topics
    if (topics === undefined || topics === seen) return
    seen = topics
    for (const { name, partitions } of topics.byName.values())
      for (const [index, { replicas, isr, elr }] of partitions) {
        if (isr.length + elr.length === 0) for (const id of replicas) withoutClean.add(replicaKey(id, name, index))
        for (const id of isr) withoutClean.delete(replicaKey(id, name, index))
      }
  }
  world.checkers.push({ check })
  return withoutClean
}
