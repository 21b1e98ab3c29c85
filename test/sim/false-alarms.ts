import type { SimNode } from './sim-node.ts'
import { Violation } from './violation.ts'
import type { World } from './world.ts'

/** Log lines that report damaged or lost records, or that ask for an operator. */
const ALARMS = [
  /\b(are|is) damaged|damaged (records|partition|leader epoch)/,
  /records are (lost|missing)|may have been committed|gave up records|no replica has the oldest/,
  /storage (accept-loss|recover)|rebuilt the metadata|no metadata is left/,
]

interface Line {
  readonly node: SimNode
  readonly message: string
  readonly fields: Readonly<Record<string, unknown>>
}

/** The reports that a node cannot avoid, although no record of a partition is damaged. Other checkers prove that nothing is lost. */
const LEGAL: Readonly<Record<string, (line: Line) => boolean>> = {
  'a voter reports the metadata directory that a fault has emptied': ({ node, fields }) =>
    node.lostDirectoryId !== undefined && fields.reason === 'it is empty, although the node has partitions',
  'a power failure has torn a segment, and kept a later one': ({ node, fields }) =>
    node.tornSegments.some((file) =>
      fields.file === undefined ? file.includes(`/${fields.topic}-${fields.partition}/`) : file === fields.file,
    ),
  'uncommitted records set aside after an election without a clean replica': ({ node, fields }) =>
    fields.reason === 'diverged' &&
    node.components?.broker?.replicas.partition(fields.topic as string, fields.partition as number)?.mayExceedLeader ===
      true,
}

/** Fails a run that damages no record if a node reports damage or loss. Counts the legal reports by kind. */
export function forbidAlarms(world: World): void {
  world.logReaders.push((node, message, fields) => {
    if (!ALARMS.some((alarm) => alarm.test(message))) return
    const kind = Object.keys(LEGAL).find((name) => LEGAL[name]!({ node, message, fields }))
    if (kind !== undefined) world.count(`legal: ${kind}`)
    else world.fail(new Violation('false alarm', `${node.host}: ${message} ${JSON.stringify(fields)}`))
  })
}
