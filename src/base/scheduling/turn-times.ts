// How many milliseconds each kind of work may take in one turn of the event loop. "A turn" in src/README.md shows how they
// add up. Every start reads this file, so it imports nothing.

/** All work of one kind shares this time. */
export const SHARED_MS = {
  /** Clients' work begins only in this much of each turn (ADR 35). */
  clients: 10,
  /** Node accepts one connection in each turn. So turns are shorter while connections arrive, among them those of nodes. */
  clientsWhileAccepting: 1,
  /** Beside other long work, such as a test in the same process, waiting clients get as much time, up to this. */
  clientsBesideLongWork: 50,
  /** Once the validation of produced batches has taken this long, further batches wait for a later turn. */
  validation: 25,
  /** A batch that is too large to validate in one go. Only one is validated at a time. */
  largeBatch: 5,
  /** Work that grows with the bytes of a segment or the files of a folder (ADR 2). */
  diskWork: 2,
  /** Applying metadata to the broker's replicas. */
  metadata: 10,
  /** The requests of the schema registry. */
  registry: 2,
} as const

/** Each running job has a slice of its own. */
export const SLICE_MS = {
  /** Long requests, and background work that has no entry here. */
  usual: 2,
  /** Kept short, because incoming requests have to wait meanwhile. The cleaner works longer when it has a backlog. */
  compaction: 0.25,
  /** A group's search for the topics that match its regular expressions. */
  regexSearch: 2,
  /** The series of groups and partitions in a scrape. */
  exporter: 5,
  /** The console's reading of records, if a broker serves its clients on the same event loop. */
  scanBesideBroker: 0.2,
  /** The same on an event loop without a broker. */
  scanElsewhere: 10,
} as const
