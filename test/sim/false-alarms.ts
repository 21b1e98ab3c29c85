import { Violation } from './violation.ts'
import type { NodeEvent, World } from './world.ts'

/** The reports that a node cannot avoid, although no record of a partition is damaged. Other checkers prove that nothing is lost. */
const LEGAL: Readonly<Record<string, (report: NodeEvent, withoutClean: ReadonlySet<string>) => boolean>> = {
  'a voter reports the metadata directory that a fault has emptied': ({ node, fields }) =>
    node.lostDirectoryId !== undefined && fields.reason === 'it is empty, although the node has partitions',
  'uncommitted records set aside after an election without a clean replica': ({ fields }, withoutClean) =>
    fields.reason === 'diverged' && withoutClean.has(`${fields.topic}-${fields.partition}`),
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

/** Keeps a set of the partitions that have been without a clean replica since all their replicas were last in sync. */
function watchCleanReplicas(world: World): ReadonlySet<string> {
  const withoutClean = new Set<string>()
  // A replica that a reassignment has removed goes on following until it learns of that.
  const isKeptElsewhere = (name: string, index: number, replicas: readonly number[]) =>
    withoutClean.has(`${name}-${index}`) &&
    world.nodes.some(({ id, components }) => !replicas.includes(id) && components?.logs.get(name, index) !== undefined)
  let seen: unknown
  const check = () => {
    const topics = world.newestImage?.topics
    if (topics === undefined || topics === seen) return
    seen = topics
    for (const { name, partitions } of topics.byName.values())
      for (const [index, { replicas, isr, elr }] of partitions)
        if (isr.length + elr.length === 0) withoutClean.add(`${name}-${index}`)
        else if (isr.length === replicas.length && !isKeptElsewhere(name, index, replicas))
          withoutClean.delete(`${name}-${index}`)
  }
  world.checkers.push({ check })
  return withoutClean
}
