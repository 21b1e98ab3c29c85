// Defines the timeline of a chaos run (a test that injects failures), as it is sent to the web console. This file also
// runs in the browser, so the only module that it may import is src/http/shape.ts.
import { boolean, doc, integer, list, number, object, orNull, type TypeOf, text } from '../../http/shape.ts'

const Sample = object({
  atMs: number,
  leader: doc(orNull(integer), 'Null while no running broker leads the partition.'),
  isr: list(integer),
  logEnds: doc(list(orNull(integer)), 'The log end offset of each replica, or null if its broker is down.'),
  highWatermark: orNull(integer),
})
export type PartitionSample = TypeOf<typeof Sample>

const Partition = object({
  topic: text,
  partition: integer,
  replicas: list(integer),
  samples: list(Sample),
  lost: doc(
    list(object({ atMs: number, first: integer, last: integer, clientId: orNull(text) })),
    'The ranges of offsets that were acknowledged and then lost.',
  ),
})
export type PartitionTimeline = TypeOf<typeof Partition>

export const ChaosTimeline = object({
  durationMs: doc(number, 'All times count from the beginning of the run.'),
  failures: list(object({ text, atMs: number, endMs: orNull(number) })),
  verdicts: doc(
    orNull(list(object({ kind: text, text, remedy: text, atMs: orNull(number), cause: orNull(text) }))),
    'Null until the run is judged.',
  ),
  provedNothing: boolean,
  checks: doc(list(text), 'What was checked, and the verdicts that were allowed.'),
  notes: list(text),
  partitions: list(Partition),
  omittedPartitions: doc(integer, 'The number of partitions in use that have no time line.'),
})
export type ChaosTimeline = TypeOf<typeof ChaosTimeline>
